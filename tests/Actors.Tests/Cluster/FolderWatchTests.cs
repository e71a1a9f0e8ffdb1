using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Testing.Cluster;
using Xunit;
using static MailCluster.Actors.Tests.Cluster.MailClusterRun;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>A folder that is open at one node while its mailbox has its home at another.</summary>
public sealed class FolderWatchTests
{
    [Fact]
    public void Mail_that_came_while_the_link_was_down_is_told_when_it_is_up_again()
    {
        var run = new MailClusterRun();
        run.Network.Reconnect = TimeSpan.FromSeconds(1);
        var store = new Inboxes(run.Database);
        using var home = new OpenFolders(store, run.One.Region, run.One.Asks);
        using var elsewhere = new OpenFolders(store, run.Two.Region, run.Two.Asks);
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

    /// <summary>Shows how many messages the simulated database has.</summary>
    private sealed class Inboxes(SimulatedMailDatabase database) : IFolderStore
    {
        public ValueTask<FolderView?> LoadAsync(
            MailboxId mailbox, FolderId folder, CancellationToken cancellationToken) =>
            new(new FolderView(
                folder, default, default, default, [],
                [.. database.Rows(mailbox).Select(_ => default(FolderMessage))]));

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
