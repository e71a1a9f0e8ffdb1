using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.Mailboxes;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Testing.Cluster;
using Xunit;
using static MailCluster.Actors.Tests.Cluster.MailClusterRun;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>Readers see every write that was acknowledged before they began, at any node (I11).</summary>
public sealed class FolderWatchTests
{
    [Fact]
    public void Mail_delivered_during_a_link_outage_is_announced_after_reconnection()
    {
        var run = new MailClusterRun();
        run.Network.Reconnect = TimeSpan.FromSeconds(1);
        var store = new Inboxes(run.Database);
        using var home = new OpenFolders(store, run.One.Region);
        using var elsewhere = new OpenFolders(store, run.Two.Region);
        run.Scheduler.Run(async () =>
        {
            var inbox = elsewhere.Open(Alice, FolderId.Inbox);
            await run.WaitAsync(TimeSpan.FromMilliseconds(100));
            Assert.Equal(0, (await inbox.RefreshAsync(default))!.Count);

            run.Network.Cut(run.One.Self.Id, run.Two.Self.Id);
            await run.One.DeliverAsync(Alice);
            var isWoken = false;
            inbox.Changed += () => isWoken = true;
            await run.WaitAsync(TimeSpan.FromSeconds(3));

            Assert.True(isWoken);
            Assert.Equal(1, (await inbox.RefreshAsync(default))!.Count);
        });
    }

    [Fact]
    public void A_command_and_a_new_SELECT_see_a_delivery_whose_notification_is_still_on_its_way()
    {
        var run = new MailClusterRun();
        var store = new Inboxes(run.Database);
        using var home = new OpenFolders(store, run.One.Region);
        using var elsewhere = new OpenFolders(store, run.Two.Region);
        run.Scheduler.Run(async () =>
        {
            var selected = Select(elsewhere, run.Scheduler.Time);
            await run.WaitAsync(TimeSpan.FromMilliseconds(100));
            Assert.Equal(0, await CountAsync(selected));
            run.Network.Latency = TimeSpan.FromSeconds(1);

            await run.One.DeliverAsync(Alice);
            Assert.Equal(1, await CountAsync(selected));
            await run.One.DeliverAsync(Alice);
            Assert.Equal(2, await CountAsync(Select(elsewhere, run.Scheduler.Time)));
        });
    }

    [Fact]
    public void On_a_single_node_a_command_sees_an_acknowledged_delivery_and_reads_only_after_a_change()
    {
        for (var seed = 1UL; seed <= 30; seed++)
        {
            using var run = new MailboxRun(seed);
            var store = new Inboxes(run.Store);
            using var folders = new OpenFolders(store, run.Region);
            run.Scheduler.Run(async () =>
            {
                var selected = Select(folders, run.Scheduler.Time);
                Assert.Equal(0, await CountAsync(selected));
                await run.DeliverAsync(Alice, Bob);
                Assert.True(selected.HasChanged);
                Assert.Equal(1, await CountAsync(selected));

                await Task.Delay(TimeSpan.FromSeconds(1), run.Scheduler.Time);
                await CountAsync(selected);
                store.IsDown = true;
                Assert.Equal(1, await CountAsync(selected));
            });
        }
    }

    [Fact]
    public void After_a_failed_read_the_folder_stays_changed_and_wakes_an_idling_session_again()
    {
        using var run = new MailboxRun();
        var store = new Inboxes(run.Store);
        using var folders = new OpenFolders(store, run.Region);
        run.Scheduler.Run(async () =>
        {
            var selected = Select(folders, run.Scheduler.Time);
            await CountAsync(selected);
            await run.DeliverAsync(Alice);
            await Task.Delay(TimeSpan.FromSeconds(1), run.Scheduler.Time);
            store.IsDown = true;
            var wakes = 0;
            selected.Watch(() => wakes++);
            for (var failures = 1; failures <= 8; failures++)
            {
                await Assert.ThrowsAsync<StoreUnavailableException>(() => CountAsync(selected));
                Assert.True(selected.HasChanged);
                await Task.Delay(TimeSpan.FromSeconds(9), run.Scheduler.Time);
                Assert.Equal(failures, wakes);
            }

            store.IsDown = false;
            Assert.Equal(1, await CountAsync(selected));
            Assert.False(selected.HasChanged);
        });
    }

    [Fact]
    public void An_idling_session_is_woken_while_the_owner_cannot_be_reached()
    {
        var run = new MailClusterRun();
        var store = new Inboxes(run.Database);
        using var home = new OpenFolders(store, run.One.Region);
        using var elsewhere = new OpenFolders(store, run.Two.Region);
        run.Scheduler.Run(async () =>
        {
            var selected = Select(elsewhere, run.Scheduler.Time);
            await run.WaitAsync(TimeSpan.FromSeconds(21));
            await CountAsync(selected);
            run.Network.Partition(run.One.Self.Id, run.Two.Self.Id);
            await run.One.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromSeconds(20));

            Assert.True(selected.HasChanged);
        });
    }

    [Fact]
    public void A_busy_mailbox_stops_notifying_a_node_that_has_closed_its_folders()
    {
        var run = new MailClusterRun();
        using var elsewhere = new OpenFolders(new Inboxes(run.Database), run.Two.Region);
        run.Scheduler.Run(async () =>
        {
            var inbox = elsewhere.Open(Alice, FolderId.Inbox);
            await run.WaitAsync(TimeSpan.FromSeconds(1));
            Assert.Equal(1, run.One.Region.Dependencies.Subscriptions.Count);

            elsewhere.Close(inbox);
            for (var minute = 0; minute < 3; minute++)
            {
                await run.One.DeliverAsync(Alice);
                await run.WaitAsync(TimeSpan.FromMinutes(1));
            }

            Assert.Equal(0, run.One.Region.Dependencies.Subscriptions.Count);
        });
    }

    [Fact]
    public void An_idle_mailbox_with_a_subscriber_is_unloaded_and_keeps_the_subscription()
    {
        var run = new MailClusterRun();
        using var elsewhere = new OpenFolders(new Inboxes(run.Database), run.Two.Region);
        run.Scheduler.Run(async () =>
        {
            var inbox = elsewhere.Open(Alice, FolderId.Inbox);
            await run.One.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromSeconds(1));
            var version = inbox.Version;

            // A new subscription would mark the view as stale.
            await run.WaitAsync(TimeSpan.FromMinutes(20));
            Assert.Equal((0, version), (run.One.Region.Count, inbox.Version));

            await run.One.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromMilliseconds(100));
            Assert.Equal(version + 1, inbox.Version);
        });
    }

    [Fact]
    public void A_POP3_login_in_a_cluster_waits_for_a_delivery_that_is_being_committed()
    {
        var run = new MailClusterRun();
        run.Scheduler.Run(async () =>
        {
            await run.One.OpenAsync(Alice);
            run.Database.IsHeld = true;
            var delivery = run.Two.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromMilliseconds(100));
            var login = run.Three.OpenAsync(Alice);
            await run.WaitAsync(TimeSpan.FromMilliseconds(100));
            run.Database.Resume();

            Assert.Single((await login)!.Messages);
            await delivery;
        });
    }

    [Fact]
    public void Sessions_that_one_notification_wakes_share_a_read_but_not_one_that_began_before_it()
    {
        using var run = new MailboxRun(1);
        var store = new Inboxes(run.Store);
        using var folders = new OpenFolders(store, run.Region);
        run.Scheduler.Run(async () =>
        {
            var inbox = folders.Open(Alice, FolderId.Inbox);
            await inbox.RefreshAsync(default);
            store.Latency = () => Task.Delay(TimeSpan.FromSeconds(10), run.Scheduler.Time);
            await DeliverAsync();
            var counts = await Task.WhenAll(RefreshAsync(), RefreshAsync(), RefreshAsync());
            Assert.Equal([1, 1, 1], counts);
            Assert.Equal(2, store.Loads);

            await DeliverAsync();
            var early = RefreshAsync();
            await DeliverAsync();
            counts = await Task.WhenAll(early, RefreshAsync());
            Assert.Equal([2, 3], counts);

            async Task<int> RefreshAsync() => (await inbox.RefreshAsync(default))!.Count;

            async Task DeliverAsync()
            {
                await run.DeliverAsync(Alice);
                await Task.Delay(TimeSpan.FromSeconds(1), run.Scheduler.Time);
            }
        });
    }

    [Fact]
    public void Renewals_travel_together_and_repeat_a_lost_notification()
    {
        var run = new MailClusterRun();
        var (id, incarnation) = run.One.Self;
        run.Two.Homes.Nodes = [new(id, "one", incarnation, "", NodeState.Up, TimeSpan.MaxValue, "", 5)];
        using var home = new OpenFolders(new Inboxes(run.Database), run.One.Region);
        using var elsewhere = new OpenFolders(new Inboxes(run.Database), run.Two.Region);
        run.Scheduler.Run(async () =>
        {
            var inboxes = Enumerable.Range(1, int.MaxValue).Select(number => new MailboxId(number))
                .Where(mailbox => ShardId.Of(mailbox) == ShardId.Of(Alice)).Take(50)
                .Select(mailbox => elsewhere.Open(mailbox, FolderId.Inbox)).ToList();
            await run.WaitAsync(TimeSpan.FromSeconds(1));
            await run.One.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromSeconds(1));
            var (before, version) = (run.Network.Arrived.Sum(), inboxes[0].Version);

            await run.WaitAsync(TimeSpan.FromSeconds(10 * 20));
            Assert.Equal(10 * 2, run.Network.Arrived.Sum() - before);

            run.One.LosesMessages = true;
            await run.One.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromSeconds(1));
            run.One.LosesMessages = false;
            Assert.Equal(version, inboxes[0].Version);
            await run.WaitAsync(TimeSpan.FromSeconds(20));
            Assert.Equal(version + 1, inboxes[0].Version);
        });
    }

    [Fact]
    public void A_delivery_a_POP3_login_and_a_subscription_cost_two_messages_each_at_a_passivated_mailbox()
    {
        var run = new MailClusterRun();
        using var elsewhere = new OpenFolders(new Inboxes(run.Database), run.Two.Region);
        Func<Task>[] clients =
        [
            () => run.Two.DeliverAsync(Alice), () => run.Two.OpenAsync(Alice),
            () => elsewhere.ReadAsync(Alice, FolderId.Inbox).AsTask(),
        ];
        foreach (var client in clients)
        {
            var before = run.Network.Arrived.Sum();
            run.Scheduler.Run(client);
            run.Scheduler.Advance(TimeSpan.FromMinutes(15));
            Assert.Equal(2, run.Network.Arrived.Sum() - before);
        }
    }

    private static SelectedFolder Select(OpenFolders folders, TimeProvider time) =>
        new(folders, new RecentMarks(time), Alice, FolderId.Inbox, isReadOnly: true);

    /// <summary>Reads the folder as a new command does.</summary>
    private static async Task<int> CountAsync(SelectedFolder selected)
    {
        selected.RequireSynchronization();
        return (await selected.RefreshAsync(default))!.View!.Count;
    }

    /// <summary>Shows how many messages the simulated database has.</summary>
    private sealed class Inboxes(SimulatedMailDatabase database) : IFolderStore
    {
        public bool IsDown { get; set; }

        public Func<Task> Latency { get; set; } = () => Task.CompletedTask;

        public int Loads { get; private set; }

        public async ValueTask<FolderView?> LoadAsync(
            MailboxId mailbox, FolderId folder, CancellationToken cancellationToken)
        {
            Loads++;
            var view = IsDown ? throw new StoreUnavailableException("The database is down.") : new FolderView(
                folder, default, default, default, [],
                [.. database.Rows(mailbox).Select(_ => default(FolderMessage))]);
            await Latency();
            return view;
        }

        public ValueTask<FolderDelta?> ReadChangesAsync(
            MailboxId mailbox, FolderView since, CancellationToken cancellationToken) => default;

        public ValueTask<MailboxFolders?> ListAsync(
            MailboxId mailbox, bool withCounts, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask<FolderCounts> CountAsync(
            MailboxId mailbox, FolderId folder, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask<ImmutableArray<Uid>?> FindRemovedAsync(
            MailboxId mailbox, FolderId folder, ModSeq since, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
