using System.Globalization;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Failover;

/// <summary>
/// Grows a cluster from 1 to 3 to 6 nodes, shrinks it to 2, and restarts all nodes at once, while SMTP, POP3 and IMAP
/// clients work and the ledger records what was acknowledged.
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "failover")]
[Trait("Tier", "drill")]
public sealed class ScalingTests(ITestOutputHelper output)
{
    private const int Nodes = 6;
    private const int Users = 24;

    /// <summary>The number of further users, whose mailboxes IMAP clients change and watch.</summary>
    private const int Watched = 6;

    private static IEnumerable<int> WatchedUsers => Enumerable.Range(Users + 1, Watched);

    private int Seed { get; } = TestSeed.Get();

    [Fact]
    public void Nothing_is_lost_or_doubled_and_idling_clients_miss_nothing()
    {
        output.WriteLine($"MAILCLUSTER_SEED={Seed}");
        using NodeCluster cluster = NodeCluster.Start(Nodes, Users + Watched, Configure, running: 1);
        cluster.Settings(1).SeedUsers = 0;
        for (int node = 2; node <= Nodes; node++)
        {
            cluster.Settings(node).HasOwnProcess = true; // a node that joins under load has compiled nothing yet
        }

        ClusterLoad load = new(cluster, Seed, Users);
        using (Idlers idlers = new(cluster, messages: 0))
        {
            idlers.During(() => load.Run(50));
            idlers.During(() => Parallel.For(2, 4, cluster.StartNode));
            Work(cluster, load, idlers);
            idlers.During(() => Parallel.For(4, Nodes + 1, cluster.StartNode));
            Work(cluster, load, idlers);
            idlers.During(() => Parallel.For(3, Nodes + 1, node => Assert.Equal(0, cluster[node].Stop())));
            Work(cluster, load, idlers);
            idlers.AssertComplete();

            Parallel.For(1, 3, cluster.Kill);
            Parallel.For(1, 3, cluster.StartNode);
            cluster.WaitUntilBalanced();
            using Idlers reconnected = new(cluster, idlers.Messages);
            Work(cluster, load, reconnected);
            reconnected.AssertComplete();
        }

        load.End(output);
    }

    /// <summary>Six nodes that start on two cores pause each other for longer than the short lease.</summary>
    private static void Configure(NodeSettings settings)
    {
        ImapNode.Configure(settings);
        settings.Root["Cluster"]!["LeaseDuration"] = "00:00:10";
    }

    private static void Work(NodeCluster cluster, ClusterLoad load, Idlers idlers)
    {
        idlers.During(() => cluster.WaitUntilBalanced());
        idlers.During(() => load.Run(100));
    }

    /// <summary>
    /// One session per watched user, idling on the first node, which keeps running until the restart.
    /// </summary>
    private sealed class Idlers(NodeCluster cluster, int messages) : IDisposable
    {
        private readonly ImapObserver[] _observers =
            [.. WatchedUsers.Select(user => new ImapObserver(cluster[1].Endpoint("imaps"), user))];

        // These log in once, because a node that is short of CPU time may defer new logins.
        private readonly ImapDialogue[] _writers =
            [.. WatchedUsers.Select(user => new ImapDialogue(cluster[1].Endpoint("imaps"), user))];

        /// <summary>The number of messages in each watched mailbox.</summary>
        public int Messages { get; private set; } = messages;

        /// <summary>
        /// Appends to each mailbox again and again while the action runs, and expects each announcement.
        /// </summary>
        public void During(Action action)
        {
            Task running =
                Task.Factory.StartNew(action, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            do
            {
                for (int index = 0; index < Watched; index++)
                {
                    Append(index);
                }

                string exists = string.Create(CultureInfo.InvariantCulture, $"{++Messages} EXISTS");
                Assert.All(_observers, observer => Assert.Equal(exists, observer.Next()));
            }
            while (!running.Wait(TimeSpan.FromMilliseconds(250)));
        }

        public void AssertComplete()
        {
            for (int index = 0; index < Watched; index++)
            {
                IReadOnlyList<string> stored = ImapObserver.Read(cluster[2].Endpoint("imaps"), Users + 1 + index);
                Assert.Equal(Messages, stored.Count);
                _observers[index].AssertIs(stored);
            }
        }

        public void Dispose()
        {
            Array.ForEach(_observers, observer => observer.Dispose());
            Array.ForEach(_writers, writer => writer.Dispose());
        }

        private void Append(int index)
        {
            string tag = _writers[index].SendAppend("INBOX", "Subject: watched\r\n\r\nhello\r\n"u8);
            Assert.StartsWith($"{tag} OK", _writers[index].ReadLine(), StringComparison.Ordinal);
        }
    }
}
