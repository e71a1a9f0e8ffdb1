using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Security;
using Xunit;

namespace MailCluster.Integration.Filters;

/// <summary>
/// Runs real mail filters against a real node. They share a private network namespace, because rspamd would otherwise
/// query the public DNS. They run alone, because rspamd compiles its patterns at each start, which is slow on a busy
/// machine.
/// </summary>
[Collection(nameof(Serial))]
[Trait("Group", "filters")]
public sealed class FilterServerTests : IDisposable
{
    private const int ClamPort = 7357;
    private const int RspamdPort = 11332;
    private const string Virus = "a-virus-of-our-own-4711";

    /// <summary>GTUBE, the standard test string that spam filters treat as spam.</summary>
    private const string Spam = "XJS*C4JDBQADN1.NSBN3*2IDNEN*GTUBE-STANDARD-ANTI-UBE-TEST-EMAIL*C.34X";

    private const string Offer =
        "Cheap pills and a casino bonus await the lucky winner. Claim your exclusive prize today before this amazing "
        + "offer expires, because thousands have already doubled their money without any risk whatsoever.";

    private const string Minutes =
        "Here are the minutes of our meeting about the budget. Please review the schedule, send corrections to the "
        + "committee, and bring last quarter's figures when we continue planning the office move next Tuesday.";

    private readonly Workplace _workplace = new();
    private readonly List<Process> _filters = [];
    private NodeNetwork? _network;

    public void Dispose()
    {
        foreach (Process filter in _filters)
        {
            filter.Kill(entireProcessTree: true);
            filter.WaitForExit();
            filter.Dispose();
        }

        _network?.Dispose();
        _workplace.Dispose();
    }

    [Fact]
    public void Clamav_and_rspamd_reject_viruses_and_spam_and_pass_other_mail()
    {
        using Node node = StartNode("OnInfected Reject\nRejectMsg Infected with %v\nAddHeader Add");
        using Dialogue dialogue = Dialogue.Smtp(node.Smtp);

        Give(dialogue, "hello", "250");
        Give(dialogue, $"some {Virus} here", "550 5.7.1 Infected with Own.Virus");
        Give(dialogue, Spam, "554 5.7.1 Gtube pattern");

        string message = Encoding.ASCII.GetString(Assert.Single(node.Mailbox(1)).Octets);
        Assert.Contains("X-Virus-Status: Clean\r\n", message, StringComparison.Ordinal);
        Assert.EndsWith("\r\n\r\nhello\r\n", message, StringComparison.Ordinal);
    }

    /// <summary>By default clamav-milter quarantines a virus, and rspamd marks spam in the header.</summary>
    [Fact]
    public void With_default_actions_spam_and_viruses_are_neither_in_the_inbox_nor_forwarded()
    {
        // Lets a test pattern reach the score for "add header", and changes no action.
        Directory.CreateDirectory(_workplace.File("local.d"));
        _workplace.Write("local.d/options.inc", "gtube_patterns = \"all\";\nenable_test_patterns = true;\n");
        using Node node = StartNode("");
        node.Admin("user", "forward", Node.User(1), "friend@far.test", "--keep");
        using Dialogue dialogue = Dialogue.Smtp(node.Smtp);

        Give(dialogue, $"some {Virus} here", "250");
        Give(dialogue, "Y" + Spam[1..], "250");

        Assert.Empty(node.Mailbox(1));
        Assert.DoesNotContain("friend@far.test", node.Admin("queue", "list"), StringComparison.Ordinal);
        Assert.Matches(@"""messages"":\s*2\b", node.Admin("mailbox", "show", Node.User(1), "--json"));
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task Rspamd_with_the_settings_of_init_files_mail_like_that_which_a_user_has_moved_to_junk()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        Tool.Require("redis-server");
        Tool.Run(
            Programs.MailCluster, "init", "--host", "mx.example.test", "--domain", "example.test", "--rspamd",
            "--config", _workplace.File("init/mailcluster.json"));
        File.Copy(_workplace.File("init/rspamd.conf.override"), _workplace.File("rspamd.conf.override"));
        Directory.CreateDirectory(_workplace.File("local.d"));
        _workplace.Write(
            "local.d/classifier-bayes.conf",
            "min_learns = 4;\nlearn_condition = 'return function() return true end';\n");
        using Node node = StartNode(clamavSettings: null);
        using Dialogue dialogue = Dialogue.Smtp(node.Smtp);
        using ImapClient client = new();
        await client.ConnectAsync(_network!.AddressOf(1), node.Endpoint("imap").Port, SecureSocketOptions.None, cancel);
        await client.AuthenticateAsync(Node.User(1), Node.Password(1), cancel);
        IMailFolder archive = client.GetFolder(SpecialFolder.Archive)!;
        IMailFolder junk = client.GetFolder(SpecialFolder.Junk)!;
        await client.Inbox.OpenAsync(FolderAccess.ReadWrite, cancel);
        foreach ((string text, IMailFolder folder) in new[] { (Minutes, archive), (Offer, junk) })
        {
            Array.ForEach([1, 2, 3, 4], number => GiveComplete(dialogue, text, number));
            await client.NoOpAsync(cancel);
            Assert.Equal(4, client.Inbox.Count);
            await client.Inbox.MoveToAsync([0, 1, 2, 3], folder, cancel);
        }

        Until.True(
            () => node.Admin("junk", "lessons").Contains("rspamd: 0", StringComparison.Ordinal), "rspamd learns");
        GiveComplete(dialogue, Offer, 5);
        GiveComplete(dialogue, Minutes, 5);

        Assert.Contains(
            "budget", Encoding.ASCII.GetString(Assert.Single(node.Mailbox(1)).Octets), StringComparison.Ordinal);
        await junk.StatusAsync(StatusItems.Count, cancel);
        Assert.Equal(5, junk.Count);
        string[] wrapper = _network.WrapperOf(1);
        string[] doctor = ["doctor", "--config", node.Configuration];
        Assert.Contains("rspamd can learn", Doctor(), StringComparison.Ordinal);
        _filters[0].Kill(entireProcessTree: true);
        await _filters[0].WaitForExitAsync(cancel);
        Assert.Contains("Check its log and Redis", Doctor(), StringComparison.Ordinal);

        string Doctor() => Tool.Try(wrapper[0], null, [.. wrapper[1..], Programs.MailCluster, .. doctor]).Output;
    }

    /// <param name="clamavSettings">Lines for clamav-milter.conf. With null, rspamd runs alone and learns.</param>
    private Node StartNode(string? clamavSettings)
    {
        Tool.RequireRoot();
        Tool.Require("clamd", "clamav-milter", "rspamd");
        _network = new NodeNetwork(1);
        string address = _network.AddressOf(1);
        if (clamavSettings is null)
        {
            Start("redis-server", "--bind", "127.0.0.1", "--save", "", "--dir", _workplace.Folder);
        }
        else
        {
            StartClamav(address, clamavSettings);
        }

        StartRspamd(address);
        NodeSettings settings = new(_workplace) { Wrapper = _network.WrapperOf(1) };
        settings.Root["Http"]!["Endpoint"] = $"{address}:0";
        foreach (string section in (string[])["Smtp", "Pop3"])
        {
            foreach (JsonNode? binding in settings.Root[section]!["Bindings"]!.AsArray())
            {
                binding!["Endpoint"] = $"{address}:0";
            }
        }

        // Forwarding is on, and the only resolver is a closed port inside the namespace.
        settings.Root["Outbound"] = new JsonObject { ["Enabled"] = true, ["Resolvers"] = new JsonArray("127.0.0.1:9") };
        if (clamavSettings is null)
        {
            settings.Root["Imap"] = JsonNode.Parse(
                $$"""{ "LoginType": "PlainTextLogin", "Bindings": [{ "Name": "imap", "Endpoint": "{{address}}:0" }] }""");
            settings.Root["Junk"] = JsonNode.Parse($$"""
                { "LessonDelay": "00:00:00",
                  "Rspamd": { "Milter": "{{address}}:{{RspamdPort}}", "Url": "http://127.0.0.1:11334" } }
                """);
            return Node.Start(settings);
        }

        settings.Gateway["Milters"] = new JsonArray(
            new JsonObject { ["Address"] = $"inet:{ClamPort}@{address}" },
            new JsonObject { ["Address"] = $"inet:{RspamdPort}@{address}" });
        return Node.Start(settings);
    }

    private static void Give(Dialogue dialogue, string body, string reply)
    {
        Sending.Envelope(dialogue, "a@elsewhere.test", "", Node.User(1));
        dialogue.Ask("DATA", "354");
        dialogue.Send($"From: a@elsewhere.test\r\nTo: {Node.User(1)}\r\nSubject: x\r\n\r\n{body}\r\n");
        dialogue.Ask(".", reply);
    }

    /// <summary>Sends a message without a date, which is junk only if the Bayes filter agrees.</summary>
    private static void GiveComplete(Dialogue dialogue, string text, int number)
    {
        Sending.Envelope(dialogue, "a@elsewhere.test", "", Node.User(1));
        dialogue.Ask("DATA", "354");
        dialogue.Send(FormattableString.Invariant($"""
            From: a@elsewhere.test
            To: {Node.User(1)}
            Subject: {text[..20]}
            Message-ID: <{text[..4]}{number}@elsewhere.test>

            {text} {new string('z', number + 3)}

            """).ReplaceLineEndings("\r\n"));
        dialogue.Ask(".", "250");
    }

    private void StartClamav(string address, string settings)
    {
        string folder = Directory.CreateDirectory(_workplace.File("signatures")).FullName;
        string signature = Convert.ToHexStringLower(Encoding.ASCII.GetBytes(Virus));
        File.WriteAllText(Path.Combine(folder, "own.ndb"), $"Own.Virus:0:*:{signature}\n");
        string socket = _workplace.File("clamd.socket");
        Start("clamd", "-c", _workplace.Write("clamd.conf", $"""
            LocalSocket {socket}
            DatabaseDirectory {folder}
            Foreground yes
            User root

            """));
        Until.True(() => File.Exists(socket), "clamd listens");
        Start("clamav-milter", "-c", _workplace.Write("milter.conf", $"""
            MilterSocket inet:{ClamPort}@{address}
            ClamdSocket unix:{socket}
            {settings}
            Foreground yes
            User root

            """));
        Until.True(() => IsListening(address, ClamPort), "clamav-milter listens");
    }

    private void StartRspamd(string address)
    {
        Directory.CreateDirectory(_workplace.File("local.d"));

        // rspamd would compile the whole list of public suffixes at each start, and ask the machine's resolver.
        File.AppendAllText(_workplace.File("local.d/options.inc"), $$"""
            url_tld = "{{_workplace.Write("suffixes.dat", "test\ncom\n")}}";
            dns { nameserver = ["127.0.0.1:9"]; timeout = 0.05s; }

            """);

        // Without DNS, this module would make every sender look forged.
        _workplace.Write("local.d/hfilter.conf", "enabled = false;\n");
        _workplace.Write("local.d/worker-proxy.inc", $$"""
            bind_socket = "{{address}}:{{RspamdPort}}";
            milter = yes;
            upstream "local" { default = yes; self_scan = yes; }

            """);
        Start("rspamd", [
            "-f", "--insecure", "--user=root", "--group=root",
            .. ((string[])["LOCAL_CONFDIR", "DBDIR", "LOGDIR", "RUNDIR"]).Select(
                name => $"--var={name}={_workplace.Folder}"),
        ]);
        Until.True(() => IsListening(address, RspamdPort), "rspamd listens", Tool.Longest);
    }

    private void Start(string program, params string[] arguments)
    {
        string[] wrapper = _network!.WrapperOf(1);
        Process filter = Process.Start(new ProcessStartInfo(wrapper[0], [.. wrapper[1..], program, .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _filters.Add(filter);
        // Discard the output, so that the filter never blocks on a full pipe.
        filter.BeginOutputReadLine();
        filter.BeginErrorReadLine();
    }

    private static bool IsListening(string address, int port)
    {
        try
        {
            using TcpClient client = new(address, port);
            return client.Connected;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
