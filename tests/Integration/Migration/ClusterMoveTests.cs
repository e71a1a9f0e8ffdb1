using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailCluster.LoadTest;
using MailCluster.LoadTest.Ledgers;
using MailCluster.LoadTest.Scenarios;
using Xunit;

namespace MailCluster.Integration.Migration;

/// <summary>Moves a tenant between clusters on PostgreSQL as docs/move-cluster.md says, under load.</summary>
[Collection(nameof(Serial))]
[Trait("Group", "imports")]
[Trait("Tier", "drill")]
public sealed partial class ClusterMoveTests(ITestOutputHelper output) : IDisposable
{
    /// <summary>The load uses all users but the last, who has a mail client.</summary>
    private const int Users = 7;

    private const string Team = "team@example.test";

    private const string Heading = "Move a tenant to another cluster";

    private const string Load = """
        {
          "name": "move", "duration": "10m",
          "users": {
            "count": 6, "make": false, "name": "user{0:0000}", "domain": "example.test", "password": "pass{0:0000}"
          },
          "sources": { "addresses": 20 },
          "sizes": { "source": "none", "histogram": [[500, 8], [5000, 8], [100000, 1]] },
          "clients": [
            { "kind": "inbound", "tls": 0, "recipientsMax": 3, "arrivals": { "rate": 15 } },
            { "kind": "pop3", "tls": 0, "retrieveMax": 5, "delete": 0.3, "abandon": 0.1, "arrivals": { "rate": 6 } }
          ]
        }
        """;

    private readonly Workplace _workplace = new();
    private readonly OtherHosts _hosts = new();

    public void Dispose()
    {
        _hosts.Dispose();
        _workplace.Dispose();
    }

    [Fact]
    public async Task No_message_is_lost_or_doubled_and_each_keeps_its_ids()
    {
        Tool.Require("mbsync");
        using NodeCluster old = NodeCluster.Start(2, Users, Configure, isLoopback: true);
        using NodeCluster target = NodeCluster.Start(1, 0, ConfigureTarget, isLoopback: true);
        (Node node, NodeSettings settings) = (target[1], target.Settings(1));
        ManualSteps manual = ManualFor(old, node);
        old[1].Deliver(Users, "Subject: before\r\n\r\ntext\r\n");
        Mbsync mbsync = new(_workplace.File("mbsync"), old[1].Endpoint("imaps"), CertificateOf(old.Settings(1)), Users);
        mbsync.Add("Work", "filed");
        mbsync.Run();
        Share(old[1]);

        manual.Run(old[1], "export tenant");
        manual.Run(node, "import export");
        ChangeShares(old[1]);
        manual.Run(node, "relay set");
        manual.Run(old[1], "relay set");
        manual.Run(node, "relay trust");
        manual.Run(old[1], "relay trust");
        using CancellationTokenSource stop = new();
        Task<LoadResult> load = RunLoadAsync([settings, old.Settings(1), old.Settings(2)], stop.Token);
        Until.True(() => CountOf(old[2]) >= 10, "mail arrives");
        output.WriteLine(manual.Run(node, "move run"));
        old[2].Deliver(Users, "Subject: between\r\n\r\ntext\r\n");
        mbsync.Flag("INBOX", "before", "S");
        mbsync.Run();

        // This transaction begins before the switch and ends after it, so its message reaches the old mailbox late.
        using Dialogue slow = Dialogue.Smtp(old[1].Smtp);
        Sending.Envelope(slow, "x@far.test", "", Node.User(Users));
        slow.Ask("DATA", "354");
        string report = manual.Run(node, "move run");
        output.WriteLine(report);
        slow.Ask("Subject: late\r\n\r\ntext\r\n.", "250");

        // Once the new mailbox has mail of its own, the late message cannot keep its POP3 unique-id.
        node.Deliver(Users, "Subject: own\r\n\r\ntext\r\n");
        int finished = CountOf(node);
        Until.True(() => CountOf(node) >= finished + 5, "mail arrives at the new server");
        await stop.CancelAsync();
        await load;
        string late = manual.Run(node, "move run");
        output.WriteLine(late);
        manual.AssertDone();

        LedgerVerdict verdict = await LedgerCheck.SettleAsync(
            _workplace.File("ledger"), new() { Pop3 = node.Pop3 }, TimeSpan.FromSeconds(30),
            TestContext.Current.CancellationToken);
        Assert.True(verdict.IsGreen, string.Join('\n', verdict.Findings.Select(finding => finding.Text)));
        Assert.Equal(Users + 3, Closed().Count(report));
        Assert.All(Closed().Matches(report), match => Assert.InRange(
            double.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture), 0, 59));

        string[] cached = Directory.GetFiles(_workplace.File("mbsync"), "*,U=*", SearchOption.AllDirectories);
        mbsync.Serve(node.Endpoint("imaps"), CertificateOf(settings), Users);
        mbsync.Run();
        Assert.Equal(3, cached.Length);
        Assert.All(cached, file => Assert.True(File.Exists(file), file));
        Assert.Equal(["before", "between", "late", "own"], mbsync.Subjects("INBOX"));
        Assert.Equal(["filed"], mbsync.Subjects("Work"));
        old[1].Admin("move", "cancel", "example.test");
        AssertShares(old[1], node, report);
        Assert.True(Enumerable.Range(1, Users).Sum(user => CompareIds(old[1], node, user, late)) > Users);
    }

    private static void Share(Node old)
    {
        old.Admin("share", "add", Node.User(Users), Node.User(1), "--folder", "Work", "--rights", "lri");
        old.Admin("share", "add", Node.User(Users), Node.User(1), "--folder", "INBOX");
        old.Admin("shared-mailbox", "add", Team);
        old.Admin("shared-mailbox", "add-member", Team, Node.User(1));
    }

    /// <summary>The last right is for a user whom the export does not have.</summary>
    private static void ChangeShares(Node old)
    {
        old.Admin("share", "remove", Node.User(Users), Node.User(1), "--folder", "INBOX");
        old.Admin("share", "add", Node.User(Users), Node.User(1), "--calendar", "default", "--level", "busy");
        old.Admin("shared-mailbox", "add-member", Team, Node.User(1), "--rights", "read,send");
        old.Admin("user", "add", "new@example.test");
        old.Admin("share", "add", Node.User(Users), "new@example.test", "--folder", "Work");
    }

    private static void AssertShares(Node old, Node node, string report)
    {
        string received = node.Admin("share", "list", Node.User(1), "--received", "--json");
        Assert.Contains("\"lri\"", received, StringComparison.Ordinal);
        Assert.Equal(old.Admin("share", "list", Node.User(1), "--received", "--json"), received);
        Assert.Contains($"Share ended: INBOX with {Node.User(1)}", report, StringComparison.Ordinal);
        Assert.Contains("Share: Work with new@example.test", report, StringComparison.Ordinal);
    }

    /// <summary>Asserts that the messages that a client can have seen on both servers kept their ids.</summary>
    /// <param name="late">The output of the late pass. On a busy machine, the load has late messages too.</param>
    /// <returns>The number of those messages.</returns>
    private static int CompareIds(Node old, Node node, int user, string late)
    {
        Dictionary<string, (string Uidl, uint Validity, uint Uid)> before = Ids(old), after = Ids(node);
        int lateCount = int.Parse(
            Imported().Matches(late).Single(match => match.Groups[1].Value == Node.User(user)).Groups[2].Value,
            CultureInfo.InvariantCulture);
        string[] both = [.. before.Keys.OrderBy(text => before[text].Uid).SkipLast(lateCount).Intersect(after.Keys)];
        Assert.All(both, text => Assert.Equal(before[text], after[text]));
        return both.Length;

        Dictionary<string, (string, uint, uint)> Ids(Node server)
        {
            ImapFolderContent inbox =
                ImapMailbox.Read(server.Endpoint("imaps"), Node.User(user), Node.Password(user))["INBOX"];
            return server.Mailbox(user).Zip(inbox.Messages)
                .ToDictionary(pair => pair.First.Text, pair => (pair.First.Uidl, inbox.UidValidity, pair.Second.Uid));
        }
    }

    private static int CountOf(Node node) => Maildrop.Count(node.Pop3, Node.User(1), Node.Password(1));

    private static string CertificateOf(NodeSettings settings) =>
        Path.Combine(settings.Workplace.DataDirectory, "tls", "cert.pem");

    private Task<LoadResult> RunLoadAsync(NodeSettings[] targets, CancellationToken stop) => LoadRun.RunAsync(
        new LoadWishes
        {
            Scenario = ScenarioFile.Parse(Load, "move"),
            LedgerPath = _workplace.File("ledger"),
            ReadyFiles = [.. targets.Select(each => each.Workplace.File("ready"))],
        },
        stop);

    private ManualSteps ManualFor(NodeCluster old, Node node) => new("move-cluster.md", Heading, new()
    {
        ["Example Ltd"] = old.Admin(1, "tenant", "list").Split('\t')[0],
        ["/srv/move"] = _workplace.File("export"),
        ["/root/passphrase"] = _workplace.Write("passphrase", "a long passphrase"),
        ["/root/old.token"] = (string)old.Settings(1).Root["Http"]!["AdminTokenFile"]!,
        ["https://admin.old.example"] = old[1].Http.ToString(),
        ["mx.old.example"] = old[2].Smtp.ToString(),
        ["mx.new.example"] = node.Smtp.ToString(),
        ["192.0.2.0/28"] = "127.0.0.1",
        ["198.51.100.0/28"] = "127.0.0.1",
        ["example.com"] = "example.test",
    });

    private void Configure(NodeSettings settings)
    {
        ImapNode.Configure(settings);
        _hosts.Connect(settings);
    }

    private void ConfigureTarget(NodeSettings settings)
    {
        Configure(settings);
        settings.Root["Node"]!["Name"] = "mx.new.test";
    }

    [GeneratedRegex(@"it was closed for ([\d.]+) s")]
    private static partial Regex Closed();

    [GeneratedRegex(@"(\S+): (\d+) messages \(")]
    private static partial Regex Imported();
}
