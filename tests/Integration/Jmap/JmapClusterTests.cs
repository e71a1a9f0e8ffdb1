using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailCluster.LoadTest;
using MailCluster.LoadTest.Scenarios;
using Xunit;

namespace MailCluster.Integration.Jmap;

/// <summary>Real JMAP clients, set up as docs/jmap.md says, on three nodes.</summary>
[Collection(nameof(SharedCluster))]
[Trait("Group", "cluster")]
public sealed class JmapClusterTests(SharedCluster shared, ITestOutputHelper output)
{
    private NodeCluster Cluster => shared.Cluster;

    private Node[] Nodes => [.. Enumerable.Range(1, SharedCluster.Nodes).Select(node => Cluster[node])];

    [Fact]
    public void Aerc_reads_files_and_sends_mail_and_sees_new_mail_by_push_through_another_node()
    {
        (int ann, int bob) = (shared.TakeUser(), shared.TakeUser());
        Cluster[1].Deliver(ann, Message("Quarterly figures"));
        Cluster.WaitUntilDelivered();
        int home = Cluster.HomeOf(ann);
        Node other = Cluster[1 + (home % SharedCluster.Nodes)];
        string accounts = Example("ini").Replace("ann", Node.User(ann).Split('@')[0], StringComparison.Ordinal).Replace(
            "PASSWORD@mail.example.test", $"{Node.Password(ann)}@{other.Endpoint("web")}", StringComparison.Ordinal);
        using Aerc aerc = new(accounts, shared.Files.File("ca.pem"));
        using ImapDialogue imap = new(Cluster[home].Endpoint("imaps"), ann);

        aerc.Await("Quarterly figures");
        aerc.Run("view");
        aerc.Await("The text of Quarterly figures");
        AwaitStatus("INBOX", "MESSAGES 1 UNSEEN 0");
        aerc.Run("close");
        aerc.Await("The text of", isShown: false);
        aerc.Run("move Archive");
        AwaitStatus("Archive", "MESSAGES 1 UNSEEN 0");
        AwaitStatus("INBOX", "MESSAGES 0 UNSEEN 0");
        aerc.Await("Quarterly figures", isShown: false);

        Cluster[home].Deliver(ann, Message("Arrived by push"));
        aerc.Await("Arrived by push");

        aerc.Run($"compose -H To:{Node.User(bob)} -H Subject:Greetings");
        aerc.Await("Send this email?");
        aerc.Run("send");
        AwaitStatus("Sent", "MESSAGES 1 UNSEEN 0");
        Cluster.WaitUntilDelivered();
        Assert.Contains(Aerc.Text, Assert.Single(Cluster[1].Mailbox(bob)).Text, StringComparison.Ordinal);

        void AwaitStatus(string folder, string counts) => Until.True(
            () => imap.Ask($"STATUS {folder} (MESSAGES UNSEEN)")[0].Contains(counts, StringComparison.Ordinal),
            $"{folder} has {counts}", state: aerc.Describe);
    }

    [Fact]
    public void Jmap_jam_runs_the_example_of_the_manual()
    {
        Tool.Require("node");
        int user = shared.TakeUser();
        Cluster[1].Deliver(user, Message("Invoice"));
        Cluster.WaitUntilDelivered();
        string made = Cluster.Admin(2, "app-password", "add", Node.User(user), "script", "--settings");
        using Workplace workplace = new();
        Directory.CreateSymbolicLink(
            workplace.File("node_modules"), Path.Combine(Tool.RequireFolder("jmap-jam-0.13.1"), "node_modules"));

        string printed = Tool.Run(
            "env", $"JMAP_URL=https://{Cluster[2].Endpoint("web")}/.well-known/jmap",
            $"JMAP_TOKEN={Regex.Match(made, @"mcapp_\S+").Value}", $"NODE_EXTRA_CA_CERTS={shared.Files.File("ca.pem")}",
            "node", "--no-warnings", workplace.Write("unread.mjs", Example("js")));

        Assert.Equal("sender@example.org: Invoice\n", printed);
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task Client_that_follows_changes_through_any_node_equals_a_fresh_listing()
    {
        int seed = TestSeed.Get();
        output.WriteLine($"MAILCLUSTER_SEED={seed}");
        using MixedChanges run = new(Nodes, shared.TakeUser(), shared.TakeUser(), seed)
        {
            WaitForDelivery = Cluster.WaitUntilDelivered,
        };
        await run.PlayAsync(150);
    }

    [Fact]
    public async Task Load_generator_reads_its_mail_by_jmap()
    {
        IEnumerable<string> targets = Nodes.Select(node =>
            $$"""{ "smtp": "{{node.Smtp}}", "pop3": "{{node.Pop3}}", "jmap": "{{node.Endpoint("web")}}" }""");
        Cluster.Admin(1, "domain", "add", "jmap-load.test", "--tenant", "jmap-load");
        using Workplace workplace = new();
        Cluster.Admin(1, "import", "users", workplace.Write(
            "users.csv", "address,password\nu1@jmap-load.test,webmail-load-1\nu2@jmap-load.test,webmail-load-2\n"));
        Scenario scenario = ScenarioFile.Parse(
            $$"""
            {
              "duration": "3s", "concurrency": 6, "targets": [{{string.Join(", ", targets)}}],
              "users": {
                "count": 2, "make": false, "name": "u{0}", "domain": "jmap-load.test", "password": "webmail-load-{0}"
              },
              "clients": [
                { "kind": "inbound", "arrivals": { "rate": 10 }, "inFlightMax": 5 },
                { "kind": "jmap", "arrivals": { "rate": 10 }, "tls": 1 }
              ]
            }
            """, "here");

        LoadResult result = await LoadRun.RunAsync(
            new LoadWishes { Scenario = scenario, LedgerPath = workplace.File("ledger") },
            TestContext.Current.CancellationToken);

        OperationTotal visits = result.Operations.Single(total => total.Kind == ClientKind.Jmap);
        Assert.True(visits is { Done: > 0, Failed: 0 }, string.Join('\n', result.Reasons));
        Assert.Empty(result.Contradictions);
        Assert.True(result.Verdict!.IsGreen, result.Verdict.ToString());
    }

    /// <summary>aerc 0.20 crashes when it moves a message without a Message-ID.</summary>
    private static string Message(string subject) =>
        $"From: sender@example.org\r\nMessage-ID: <{Guid.NewGuid()}@example.org>\r\n"
        + $"Subject: {subject}\r\n\r\nThe text of {subject}\r\n";

    private static string Example(string language) =>
        File.ReadAllText(Path.Combine(Programs.Root, "docs/jmap.md")).Split($"```{language}\n")[1].Split("```")[0];
}
