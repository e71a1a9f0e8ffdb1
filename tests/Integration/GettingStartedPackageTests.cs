using System.Diagnostics;
using System.Runtime.InteropServices;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// Follows docs/getting-started.md from its first step, with what ./package.sh has built. It installs into a
/// copy-on-write view of this machine, where the node runs as its own user on the standard ports.
/// </summary>
[Collection(nameof(Serial))]
[Trait("Group", "packages")]
[Trait("Tier", "drill")]
public sealed class GettingStartedPackageTests
{
    private const string EnterView = """
        view=$2/root
        mount -t tmpfs tmpfs "$2"
        mkdir "$2/changes" "$2/work" "$view"
        mount -t overlay -o "lowerdir=/,upperdir=$2/changes,workdir=$2/work" overlay "$view"
        mount -t proc proc "$view/proc"
        mount --bind /dev "$view/dev"
        cp -rT "$1/artifacts/packages" "$view/tmp/download"
        exec chroot "$view" bash
        """;

    /// <summary>systemd does not run here, so start_node does what the installed unit says.</summary>
    private const string ActAsSystemd = """
        cd /tmp/download
        ready=/tmp/ready
        apt() { test "$1" = install; dpkg --install "$2"; }
        unit() { sed -n "s/^$1=//p" $(ls /etc/systemd/system/mailcluster.service /lib/systemd/system/mailcluster.service 2>&-); }
        start_node() {
          capability=-all,+$(unit AmbientCapabilities | sed 's/^CAP_//' | tr A-Z a-z)
          install -d -o "$(unit User)" "/var/cache/$(unit CacheDirectory)"
          exec setpriv --reuid "$(unit User)" --regid "$(unit Group)" --init-groups --no-new-privs \
            --inh-caps "$capability" --ambient-caps "$capability" --bounding-set "$capability" \
            env "$(unit Environment)" $(unit ExecStart) --ready-file "$ready" >node.log
        }
        """;

    [Theory]
    [InlineData("From the Debian package")]
    [InlineData("From the single file", "Add the service")]
    [InlineData("From the .NET tool", "Add the service")]
    public async Task The_page_leads_from_the_installation_to_a_signed_message(params string[] installation)
    {
        Tool.RequireRoot();
        Tool.Require("dpkg", "setpriv", "unshare", "curl", "setsid", "useradd");
        Assert.SkipUnless(RuntimeInformation.OSArchitecture == Architecture.X64, "the page names the files for x64");
        using Workplace workplace = new();
        using GettingStartedReader reader = new(
            new ProcessStartInfo("unshare",
            [
                "--mount", "--pid", "--fork", "--kill-child", "sh", "-eu", workplace.Write("enter.sh", EnterView),
                Programs.Root, Directory.CreateDirectory(workplace.File("view")).FullName,
            ]),
            portOffset: 0);
        await reader.RunAsync(ActAsSystemd);

        foreach (string section in installation)
        {
            await reader.FollowAsync(section);
        }

        await reader.SetUpAndSendAsync();

        string foreign = await reader.RunAsync("find /var/lib/mailcluster ! -user mailcluster");
        Assert.DoesNotContain("/var/lib", foreign, StringComparison.Ordinal);

        // The unit makes any other data directory read-only until a drop-in file allows it.
        const string Doctor = "mailcluster doctor --data /srv/mail";
        Assert.Contains("ReadWritePaths=/srv/mail", await reader.RunAsync(Doctor), StringComparison.Ordinal);
        await reader.RunAsync("""
            mkdir -p /etc/systemd/system/mailcluster.service.d
            printf '[Service]\nReadWritePaths=/srv/mail\n' >/etc/systemd/system/mailcluster.service.d/override.conf
            """);
        Assert.DoesNotContain("ReadWritePaths", await reader.RunAsync(Doctor), StringComparison.Ordinal);
    }
}
