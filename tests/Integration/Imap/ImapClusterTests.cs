using System.Globalization;
using System.Net;
using MailCluster.Integration.Support;
using MailCluster.LoadTest;
using MailCluster.LoadTest.Scenarios;
using Xunit;

namespace MailCluster.Integration.Imap;

/// <summary>
/// Uses one mailbox through three nodes on PostgreSQL. On every node, a client sees the same folders and is notified of
/// each change once.
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "failover")]
public sealed class ImapClusterTests(ITestOutputHelper output)
{
    private const int Nodes = 3;

    /// <summary>The number of commands sent by each session that changes the folder.</summary>
    private const int Changes = 60;

    private int Seed { get; } = TestSeed.Get();

    [Fact]
    public void Sessions_on_all_nodes_see_each_change_once_and_in_order()
    {
        output.WriteLine($"MAILCLUSTER_SEED={Seed}");
        using NodeCluster cluster = NodeCluster.Start(Nodes, 3, ImapNode.Configure);
        for (int user = 1; user <= cluster.Users; user++)
        {
            // These mailboxes may be owned by different nodes.
            AssertEachIsHeardOnce(cluster, user);
        }

        AssertAllAreHeard(cluster, 1, new Random(Seed));
        AssertIdleOutlivesHomes(cluster, 2);
    }

    /// <summary>Each mailbox has several clients, spread over all nodes, while mail arrives.</summary>
    [Fact]
    [Trait("Tier", "drill")]
    public async Task Clients_get_consistent_responses_while_a_node_is_killed()
    {
        using NodeCluster cluster = NodeCluster.Start(Nodes, 6, ImapNode.Configure, lease: Lease.Short);
        using Workplace workplace = new();
        IEnumerable<string> targets = Enumerable.Range(1, Nodes).Select(node =>
            $$"""{ "smtp": "{{cluster[node].Smtp}}", "pop3": "{{cluster[node].Pop3}}", "imaps": "{{Imaps(cluster, node)}}" }""");
        Scenario scenario = ScenarioFile.Parse(
            $$"""
            {
              "duration": "15s", "targets": [{{string.Join(", ", targets)}}],
              "users": { "count": 6, "make": false, "name": "user{0:0000}", "domain": "example.test", "password": "pass{0:0000}" },
              "clients": [
                { "kind": "inbound", "arrivals": { "rate": 10 } },
                { "kind": "imap", "arrivals": { "rate": 10 }, "retrieveMax": 3, "move": 0.3 }
              ]
            }
            """, "here");
        string ledger = workplace.File("ledger");
        Task<LoadResult> running = LoadRun.RunAsync(
            new LoadWishes { Scenario = scenario, LedgerPath = ledger }, TestContext.Current.CancellationToken);
        Until.True(() => File.Exists(ledger) && File.ReadLines(ledger).Count() > 100, "a hundred lines of the ledger");
        cluster.Kill(Nodes);
        LoadResult result = await running;

        OperationTotal programs = result.Operations.Single(total => total.Kind == ClientKind.Imap);
        output.WriteLine($"{programs.Done} sessions done, {programs.Failed} failed; {result.Verdict}");
        output.WriteLine(string.Join('\n', result.Reasons));
        Assert.True(result.Contradictions.Count == 0, string.Join('\n', result.Contradictions));
        Assert.True(result.Verdict!.IsGreen, result.Verdict.ToString());
        Assert.InRange(programs.Done, 50, long.MaxValue);
    }

    [Fact]
    [Trait("Tier", "drill")]
    public void Mbsync_neither_duplicates_nor_loses_mail_when_the_owner_is_killed()
    {
        using NodeCluster cluster = NodeCluster.Start(Nodes, 1, ImapNode.Configure, lease: Lease.Short);
        using Workplace workplace = new();
        Directory.CreateDirectory(workplace.File("mbsync"));
        int home = cluster.HomeOf(1);
        int other = 1 + (home % Nodes);
        Mbsync mbsync = new(workplace.File("mbsync"), Imaps(cluster, other), Certificate(cluster, other), 1);
        mbsync.Run();
        List<string> subjects = [];
        int interrupted = 0;
        for (int round = 0; round < 2; round++)
        {
            for (int i = 0; i < 40; i++)
            {
                string far = string.Create(CultureInfo.InvariantCulture, $"far {round} {i:D2}");
                cluster[other].Deliver(1, $"Subject: {far}\r\n\r\nhello\r\n");
                string near = string.Create(CultureInfo.InvariantCulture, $"near {round} {i:D2}");
                mbsync.Add("INBOX", near);
                subjects.AddRange([far, near]);
            }

            interrupted += IsInterrupted(mbsync, cluster[other], () => cluster.Kill(home)) ? 1 : 0;
            Until.True(() => mbsync.Try().ExitCode == 0, "it syncs with the next home");
            cluster.StartNode(home);
            cluster.WaitUntilBalanced(other);
            home = cluster.HomeOf(1);
            other = 1 + (home % Nodes);
            mbsync.Serve(Imaps(cluster, other), Certificate(cluster, other), 1);
        }

        output.WriteLine($"{interrupted} of 2 were interrupted");
        mbsync.Run();
        subjects.Sort(StringComparer.Ordinal);
        Assert.Equal(subjects, mbsync.Subjects("INBOX"));
        Assert.Equal(
            subjects,
            cluster[other].Mailbox(1).Select(message => message.Text.Split("\r\n")
                .First(line => line.StartsWith("Subject: ", StringComparison.Ordinal))["Subject: ".Length..])
                .Order(StringComparer.Ordinal));
    }

    /// <summary>One other node drains and one is killed, the mailbox's owner first. IDLE gets no BYE.</summary>
    private static void AssertIdleOutlivesHomes(NodeCluster cluster, int user)
    {
        int home = cluster.HomeOf(user);
        int[] others = [.. Enumerable.Range(1, Nodes).Where(node => node != home)];
        using ImapObserver first = new(Imaps(cluster, others[0]), user);
        using ImapObserver second = new(Imaps(cluster, others[1]), user);

        Assert.Equal(0, cluster[home].Stop());
        cluster[others[0]].Deliver(user, "Subject: after a move\r\n\r\nhello\r\n");
        Assert.Equal(("1 EXISTS", "1 EXISTS"), (first.Next(), second.Next()));

        home = cluster.HomeOf(user);
        cluster.Kill(home);
        int left = others.Single(node => node != home);
        cluster.WaitUntilBalanced(left);
        cluster[left].Deliver(user, "Subject: after a failover\r\n\r\nhello\r\n");
        Assert.Equal("2 EXISTS", (left == others[0] ? first : second).Next());
    }

    /// <summary>Returns whether mbsync noticed the action, which runs while it is storing messages.</summary>
    private static bool IsInterrupted(Mbsync mbsync, Node node, Action what)
    {
        int before = Count();
        Task<ToolResult> syncing = Task.Run(mbsync.Try);
        Until.True(() => syncing.IsCompleted || Count() > before, "the first messages have come");
        what();
        return syncing.GetAwaiter().GetResult().ExitCode != 0;

        int Count() => Maildrop.Count(node.Pop3, Node.User(1), Node.Password(1));
    }

    /// <summary>Makes each change after all sessions have seen the previous one, and expects it exactly once.</summary>
    private static void AssertEachIsHeardOnce(NodeCluster cluster, int user)
    {
        ImapObserver[] observers =
            [.. Enumerable.Range(1, Nodes).Select(node => new ImapObserver(Imaps(cluster, node), user))];
        ImapDialogue[] others =
            [.. Enumerable.Range(1, Nodes).Select(node => new ImapDialogue(Imaps(cluster, node), user))];
        try
        {
            for (int node = 1; node <= Nodes; node++)
            {
                ImapDialogue other = others[node - 1];
                cluster[node].Deliver(user, "Subject: by SMTP\r\n\r\nhello\r\n");
                AllHear("1 EXISTS");
                other.Append("INBOX", "Subject: by IMAP\r\n\r\nhello\r\n"u8);
                AllHear("2 EXISTS");
                other.Ask("SELECT INBOX");
                other.Ask("STORE 1 +FLAGS (\\Flagged \\Seen)");
                AllHear("1 (\\Flagged \\Seen)");
                other.Ask("STORE 2 FLAGS ($Label1)");
                AllHear("2 ($Label1)");
                other.Ask("STORE 1 -FLAGS (\\Seen)");
                AllHear("1 (\\Flagged)");
                other.Ask("MOVE 1 Archive");
                AllHear("1 EXPUNGE");
                other.Ask("STORE 1 +FLAGS.SILENT \\Deleted");
                AllHear("1 ($Label1 \\Deleted)");
                other.Ask("CLOSE");
                AllHear("1 EXPUNGE");
            }

            Assert.All(observers, observer => observer.AssertIs([]));
        }
        finally
        {
            Array.ForEach(observers, observer => observer.Dispose());
            Array.ForEach(others, other => other.Dispose());
        }

        void AllHear(string change) => Assert.All(observers, observer => Assert.Equal(change, observer.Next()));
    }

    /// <summary>
    /// Makes concurrent changes on all nodes. Every observer must end up with the folder's final state.
    /// </summary>
    private static void AssertAllAreHeard(NodeCluster cluster, int user, Random random)
    {
        ImapObserver[] observers =
            [.. Enumerable.Range(1, Nodes).Select(node => new ImapObserver(Imaps(cluster, node), user))];
        try
        {
            int[] seeds = [.. Enumerable.Range(1, Nodes).Select(_ => random.Next())];
            Parallel.For(1, Nodes + 1, node =>
            {
                using ImapDialogue session = new(Imaps(cluster, node), user);
                Change(session, new Random(seeds[node - 1]));
            });
            using (ImapDialogue session = new(Imaps(cluster, 1), user))
            {
                session.Ask("SELECT INBOX");
                for (int i = 0; i < Nodes * Changes; i++)
                {
                    session.Append("INBOX", "Subject: more than there ever were\r\n\r\nhello\r\n"u8);
                }

                // Wait until all sessions know the message, because the flags of a new message need not be sent.
                string count = session.Ask("STATUS INBOX (MESSAGES)")[0].Split(' ')[^1].TrimEnd(')');
                Array.ForEach(observers, observer => observer.Await($"{count} EXISTS"));
                session.Ask("STORE * +FLAGS (Last)");
            }

            Array.ForEach(observers, observer => observer.Await("(Last)"));

            IReadOnlyList<string> flags = ImapObserver.Read(Imaps(cluster, 2), user);
            Assert.All(observers, observer => observer.AssertIs(flags));
        }
        finally
        {
            Array.ForEach(observers, observer => observer.Dispose());
        }
    }

    private static void Change(ImapDialogue session, Random random)
    {
        string[] flags = ["\\Seen", "\\Flagged", "\\Answered", "$Label1", "Other"];
        session.Ask("SELECT INBOX");
        for (int i = 0; i < Changes; i++)
        {
            // Sets of UIDs may name messages that others have removed.
            string uids = $"{random.Next(1, 200)}:{random.Next(1, 200)}";
            string flag = flags[random.Next(flags.Length)];
            switch (random.Next(6))
            {
                case 0:
                    session.Ask($"UID STORE {uids} +FLAGS ({flag})");
                    break;
                case 1:
                    session.Ask($"UID STORE {uids} -FLAGS.SILENT ({flag})");
                    break;
                case 2:
                    session.Ask($"UID STORE {random.Next(1, 200)} +FLAGS (\\Deleted)");
                    session.Ask("EXPUNGE");
                    break;
                default:
                    session.Append("INBOX", "Subject: x\r\n\r\nhello\r\n"u8);
                    break;
            }
        }
    }

    private static IPEndPoint Imaps(NodeCluster cluster, int node) => cluster[node].Endpoint("imaps");

    private static string Certificate(NodeCluster cluster, int node) =>
        Path.Combine(cluster.Settings(node).Workplace.DataDirectory, "tls", "cert.pem");
}
