using System.Diagnostics;
using System.Text.RegularExpressions;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// Tests each package that ./package.sh builds, in an empty directory away from the checkout. The program must start
/// there, accept a message and serve it.
/// </summary>
[Collection(nameof(Serial))]
[Trait("Group", "packages")]
[Trait("Tier", "drill")]
public sealed partial class PackageTests
{
    /// <summary>systemd does not run here, so this script does what the unit file specifies.</summary>
    private const string Day = """
        view=$2/root
        mount -t tmpfs tmpfs "$2"
        mkdir "$2/changes" "$2/work" "$view"
        mount -t overlay -o "lowerdir=/,upperdir=$2/changes,workdir=$2/work" overlay "$view"
        mount -t proc proc "$view/proc"
        mount --bind /dev "$view/dev"
        ip link set lo up
        cp "$1" "$view/tmp/mailcluster.deb"
        inside() { chroot "$view" "$@"; }
        inside dpkg --install /tmp/mailcluster.deb

        unit=$view/lib/systemd/system/mailcluster.service
        said() { sed -n "s/^$1=//p" "$unit"; }
        user=$(said User)
        capability=-all,+$(said AmbientCapabilities | sed 's/^CAP_//' | tr A-Z a-z)
        inside install -d -o "$user" "/var/cache/$(said CacheDirectory)"
        start() {
          rm -f "$view/tmp/ready"
          chroot "$view" setpriv --reuid "$user" --regid "$user" --init-groups --no-new-privs --inh-caps "$capability" \
            --ambient-caps "$capability" --bounding-set "$capability" env "$(said Environment)" \
            MailCluster__BackPressure__MinFreeDisk=0 $(said ExecStart) --ready-file /tmp/ready &
          node=$!
          until [ -e "$view/tmp/ready" ]; do kill -0 $node; sleep 0.1; done
        }
        send() {
          printf 'Subject: %s\r\n\r\nbody\r\n' "$1" |
            curl -sS smtp://127.0.0.1:25 --mail-from a@elsewhere.test --mail-rcpt alice@example.org --upload-file -
        }
        read_first() { curl -sSk --ssl-reqd pop3://127.0.0.1:110/1 --user alice@example.org:secret; }

        start
        inside mailcluster domain add example.org
        inside mailcluster user add alice@example.org --password secret
        chroot "$view" setpriv --reuid "$user" --regid "$user" --init-groups env "$(said Environment)" \
          $(said ExecReload)
        send 'a package'
        read_first
        send restored
        inside mailcluster backup /root/mail.db

        # An upgrade never replaces the file of a running node. This systemctl reports the file that it has stopped.
        if inside dpkg --install /tmp/mailcluster.deb; then exit 1; fi
        mkdir -p "$view/run/systemd/system"
        cat >"$view/usr/local/sbin/systemctl" <<END
        #!/bin/sh
        case \$1 in
          is-active) echo active ;;
          stop) echo "stopped \$(readlink /proc/$node/exe)."; kill $node
            while [ -e /proc/$node/exe ]; do sleep 0.1; done ;;
          *) echo "systemctl \$*" ;;
        esac
        END
        chmod +x "$view/usr/local/sbin/systemctl"
        inside env PATH="/usr/local/sbin:$PATH" dpkg --install /tmp/mailcluster.deb
        rm -r "$view/run/systemd/system" "$view/usr/local/sbin/systemctl"
        wait $node

        rm "$view"/var/lib/mailcluster/mailcluster.db*
        inside mailcluster restore /root/mail.db
        start
        curl -sSk --ssl-reqd pop3://127.0.0.1:110/2 --user alice@example.org:secret
        kill $node
        wait $node

        # A user without a home queues mail while the node is down.
        cp "$3" "$view/tmp/sendmail.deb"
        others=$(inside dpkg-query -W -f '${Package} ${Provides}\n' | sed -n 's/ .*mail-transport-agent.*//p')
        [ -z "$others" ] || inside dpkg --remove --force-depends $others
        inside dpkg --install /tmp/sendmail.deb
        printf 'Subject: from cron\n\nbody\n' | inside setpriv --reuid nobody --regid nogroup --clear-groups \
          --no-new-privs /usr/sbin/sendmail alice@example.org
        inside mailq
        start
        inside setpriv --reuid mailcluster-sendmail --regid mailcluster-sendmail --clear-groups /usr/sbin/sendmail -q
        curl -sSk --ssl-reqd pop3://127.0.0.1:110/3 --user alice@example.org:secret
        kill $node
        wait $node
        inside dpkg --purge --force-depends mailcluster-sendmail mailcluster
        """;

    private static readonly string Folder = Path.Combine(Programs.Root, "artifacts/packages");

    [Fact]
    public void The_single_file_executable_runs_without_an_installed_runtime()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace)
        {
            SeedUsers = 1, Program = workplace.File("mailcluster"),
            Environment =
            {
                ["DOTNET_ROOT"] = workplace.File("nothing"), ["DOTNET_BUNDLE_EXTRACT_BASE_DIR"] = workplace.File("net"),
            },
        };
        File.Copy(Made("mailcluster-*-linux-*"), settings.Program);
        using Node node = StartWithConsole(settings);
        node.Deliver(1, "Subject: one file\r\n\r\nbody\r\n");
        Assert.Contains("Subject: one file", Assert.Single(node.Mailbox(1)).Text, StringComparison.Ordinal);
        Assert.Equal(0, node.Stop());
    }

    [Fact]
    public void The_tool_installs_from_the_folder_alone_and_runs_the_demo()
    {
        using Workplace workplace = new();
        workplace.Write("nuget.config", "<configuration><packageSources><clear /></packageSources></configuration>");
        ProcessStartInfo install = new(
            "dotnet",
            ["tool", "install", "--tool-path", workplace.File("tools"), "--add-source", Folder, "MailCluster"])
        {
            WorkingDirectory = workplace.Folder,
        };
        install.Environment["NUGET_PACKAGES"] = workplace.File("packages");
        ToolResult installed = Tool.Try(install, null);
        Assert.True(installed.ExitCode == 0, installed.Output);
        AssertLicenses(workplace.File("tools"), "THIRD-PARTY-NOTICES.txt", hasRuntime: false);

        NodeSettings settings = new(workplace) { SeedUsers = 1, Program = workplace.File("tools/mailcluster") };
        settings.MoreArguments.Add("--demo");

        // ServeTests may be using the demo's own IMAP ports.
        settings.Root["Imap"] = JsonNode.Parse("""{ "Bindings": [{ "Name": "imap", "Endpoint": "127.0.0.1:0" }] }""");
        using Node node = StartWithConsole(settings);
        string password = File.ReadLines(Path.Combine(workplace.DataDirectory, "demo.txt")).First().Split(' ')[1];
        using (Dialogue dialogue = Dialogue.Smtp(node.Smtp))
        {
            dialogue.Ask("MAIL FROM:<a@elsewhere.test>", "250");
            dialogue.Ask("RCPT TO:<alice@example.test>", "250");
            dialogue.Ask("DATA", "354");
            dialogue.Send("Subject: a tool\r\n\r\nbody\r\n");
            dialogue.Ask(".", "250");
        }

        Assert.Single(Maildrop.Read(node.Pop3, "alice@example.test", password));
    }

    /// <summary>
    /// Follows an administrator from dpkg to a restored backup. It runs in a copy-on-write view of this machine with
    /// its own network, so it leaves nothing behind and uses none of the host's ports.
    /// </summary>
    [Fact]
    public void The_debian_package_installs_serves_ports_25_and_110_and_uninstalls()
    {
        Tool.RequireRoot();
        Tool.Require("dpkg", "setpriv", "unshare", "ip", "curl");
        using Workplace workplace = new();
        string script = workplace.Write("install.sh", Day);
        ToolResult day = Tool.Try(
            "unshare", null, "--mount", "--net", "--pid", "--fork", "--kill-child", "sh", "-eu", script,
            Made("mailcluster_*.deb"), Directory.CreateDirectory(workplace.File("view")).FullName,
            Made("mailcluster-sendmail_*.deb"));
        Assert.True(day.ExitCode == 0, day.Output);
        Assert.Contains("Subject: a package", day.Output, StringComparison.Ordinal);
        Assert.Matches(
            @"(?s)runs a node outside.*stopped /usr/lib/mailcluster/mailcluster\..*systemctl --no-block start",
            day.Output);
        Assert.Contains("Subject: restored", day.Output, StringComparison.Ordinal);
        Assert.Contains("Subject: from cron", day.Output, StringComparison.Ordinal);
        Assert.Contains("Mail is still in /var/lib/mailcluster", day.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void The_debian_package_has_its_licenses_and_every_link_in_its_manual_resolves()
    {
        Tool.Require("dpkg-deb");
        using Workplace workplace = new();
        string root = workplace.File("root");
        ToolResult extracted = Tool.Try("dpkg-deb", null, "--extract", Made("mailcluster_*.deb"), root);
        Assert.True(extracted.ExitCode == 0, extracted.Output);
        string manual = Path.Combine(root, "usr/share/doc/mailcluster");

        // A symbolic link is only a second name for a page that is checked in its own directory.
        List<(string Page, string Target)> links =
        [
            .. from page in Directory.GetFiles(manual, "*.md", SearchOption.AllDirectories)
               where new FileInfo(page).LinkTarget is null
               from link in RelativeLink().Matches(File.ReadAllText(page))
               select (page, link.Groups[1].Value),
        ];
        string[] broken =
        [
            .. from link in links
               where !Path.Exists(Path.Combine(Path.GetDirectoryName(link.Page)!, link.Target))
               select $"{Path.GetRelativePath(manual, link.Page)}: {link.Target}",
        ];

        Assert.Contains((Path.Combine(manual, "README.md"), "docs/getting-started.md"), links);
        Assert.True(broken.Length == 0, $"The package lacks the targets of these links:\n{string.Join('\n', broken)}");
        Assert.NotEmpty(File.ReadAllText(Path.Combine(manual, "configuration.md")));

        // The single file has printed these.
        AssertLicenses(manual, "copyright", hasRuntime: true);
    }

    private static void AssertLicenses(string folder, string noticesFile, bool hasRuntime)
    {
        string notices = Read(noticesFile);
        JsonArray components = JsonNode.Parse(Read("mailcluster.cdx.json"))!["components"]!.AsArray();

        Assert.Contains(components, one => (string?)one!["name"] == "Akka");
        Assert.Equal(hasRuntime ? 2 : 0, components.Count(one => (string?)one!["type"] == "framework"));
        Assert.All(components, one => Assert.Matches($"{one!["name"]}[ /]{one["version"]}", notices));
        Assert.Contains("TERMS AND CONDITIONS FOR USE, REPRODUCTION", notices, StringComparison.Ordinal);

        string Read(string name) =>
            File.ReadAllText(Assert.Single(Directory.GetFiles(folder, name, SearchOption.AllDirectories)));
    }

    /// <summary>Matches a Markdown link without a URL scheme. Group 1 is its path, without the anchor.</summary>
    [GeneratedRegex(@"\]\((?![a-z]+:)([^)#\s]+)(?:#[^)]*)?\)")]
    private static partial Regex RelativeLink();

    private static string Made(string pattern)
    {
        string[] found = Directory.Exists(Folder) ? Directory.GetFiles(Folder, pattern) : [];
        Assert.True(found.Length == 1, $"{Folder} has {found.Length} files {pattern}; ./test.sh makes them by ./package.sh");
        return found[0];
    }

    /// <summary>Starts the node, and checks that the package contains the console with its files and notices.</summary>
    private static Node StartWithConsole(NodeSettings settings)
    {
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [{ "Endpoint": "127.0.0.1:0", "Tls": "None" }] }""");
        Node node = Node.Start(settings);
        try
        {
            Assert.Contains("<h1>Log in</h1>", Fetch("login"), StringComparison.Ordinal);
            Assert.Contains("htmx", Fetch("assets/htmx.min.js"), StringComparison.Ordinal);
            Assert.Contains("Zero-Clause BSD", Fetch("assets/htmx-license.txt"), StringComparison.Ordinal);
            return node;
        }
        catch
        {
            node.Dispose();
            throw;
        }

        string Fetch(string path) => Tool.Run("curl", "-sSf", $"http://{node.Endpoint("web")}/console/{path}");
    }
}
