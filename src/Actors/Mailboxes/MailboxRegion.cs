using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// The mailbox actors of a node, each a child of its shard's actor. Readers use it through <see cref="Maildrops"/>, and
/// deliveries through MessageAcceptor.
/// </summary>
public sealed class MailboxRegion
{
    /// <summary>A backstop that is far longer than any commit. The caller of a handoff has its own timeout.</summary>
    private static readonly TimeSpan LongestLeave = TimeSpan.FromMinutes(1);

    private readonly ShardActors _shards;
    private readonly MailboxDependencies _parts;
    private int _count;

    /// <param name="notices">If null, no quota warnings are sent.</param>
    /// <param name="homes">Null on a single node.</param>
    public MailboxRegion(
        ShardActors shards,
        IMailboxStore store,
        ICommitter committer,
        MailboxOptions options,
        MailboxMetrics metrics,
        ILoggerFactory log,
        QuotaNotices? notices = null,
        IShardHomes? homes = null)
    {
        _shards = shards;
        _parts = new MailboxDependencies(
            store, committer, new OutstandingWrites(), options, metrics, notices,
            log.CreateLogger("MailCluster.Mailboxes"), homes ?? LoneHomes.Instance, NodeSetup.Of(shards.System).Time);
        MailboxProps = MailboxActor.Props(_parts);
        shards.Mailboxes = this;
    }

    /// <summary>The number of mailboxes in memory.</summary>
    public int Count => Volatile.Read(ref _count);

    internal MailboxOptions Options => _parts.Options;

    internal ICommitter Committer => _parts.Committer;

    /// <summary>Change notifications for the mailboxes that this node owns.</summary>
    internal MailboxNotifications News => _parts.News;

    internal IShardHomes Homes => _parts.Homes;

    internal TimeProvider Time => _parts.Time;

    /// <summary>The Props with which the shard actors start mailbox actors.</summary>
    internal Props MailboxProps { get; }

    internal bool IsHome(MailboxId mailbox) => Homes.Find(ShardId.Of(mailbox)).Kind == HomeKind.Here;

    /// <summary>Counts running mailbox actors; called by the shard actors.</summary>
    internal void Started() => Interlocked.Increment(ref _count);

    /// <inheritdoc cref="Started"/>
    internal void Ended(int mailboxes) => Interlocked.Add(ref _count, -mailboxes);

    internal void Tell(MailboxId mailbox, MailboxProtocol.IRequest request) =>
        _shards.Tell(ShardId.Of(mailbox), new ShardProtocol.ToMailbox(mailbox, request));

    internal ValueTask<TReply> AskAsync<TReply>(
        MailboxId mailbox, MailboxProtocol.IRequest request, TimeSpan deadline)
        where TReply : notnull =>
        _shards.AskAsync<TReply>(ShardId.Of(mailbox), new ShardProtocol.ToMailbox(mailbox, request), deadline);

    /// <summary>Sends the request to a mailbox that this node owns.</summary>
    internal async ValueTask<MaildropSnapshot?> SnapshotAsync(MailboxId mailbox, TimeSpan deadline) =>
        (await AskAsync<MailboxProtocol.Snapshot>(mailbox, new MailboxProtocol.TakeSnapshot(), deadline)).Maildrop;

    /// <inheritdoc cref="SnapshotAsync"/>
    internal async ValueTask<bool> RemoveAsync(
        MailboxId mailbox, ImmutableArray<MessageNumber> numbers, TimeSpan deadline) =>
        (await AskAsync<MailboxProtocol.Removed>(
            mailbox, new MailboxProtocol.Remove(new MailboxCommand.Remove(numbers)), deadline)).IsRemoved;

    /// <inheritdoc cref="SnapshotAsync"/>
    /// <param name="bodies">The bodies of the added messages, in order. Empty if they are already stored.</param>
    internal async ValueTask<MailboxChanged> ChangeAsync(
        MailboxId mailbox, MailboxChange change, ImmutableArray<StoreOperation.InsertBody> bodies, TimeSpan deadline) =>
        (await AskAsync<MailboxProtocol.Changed>(mailbox, new MailboxProtocol.Change(change, bodies), deadline)).Value;

    /// <inheritdoc cref="SnapshotAsync"/>
    internal async ValueTask<MaildropTotals?> TotalsAsync(MailboxId mailbox, TimeSpan deadline) =>
        (await AskAsync<MailboxProtocol.Totals>(mailbox, new MailboxProtocol.Show(), deadline)).Maildrop;

    /// <summary>
    /// Drains the writes of shards that are being handed off. The shards are already marked as moving, so no new write
    /// starts. Deliveries that are waiting for other mailboxes are cancelled and then spooled by the accepting node.
    /// Writes that are already queued are awaited.
    /// </summary>
    internal async Task LeaveAsync(IReadOnlySet<int> rows, CancellationToken cancellationToken)
    {
        foreach (var held in _parts.Outstanding.Held(rows))
        {
            held.Refuse(AskFailure.NotHere, ActorRefs.Nobody);
        }

        var none = new Question<bool>(_shards.System);
        _parts.Outstanding.TellWhenNone(rows, none);
        using var cancelled = cancellationToken.UnsafeRegister(
            static none => ((IActorRef)none!).Refuse(AskFailure.Stopped), none);
        try
        {
            await none.UntilAsync(LongestLeave);
        }
        catch (AskFailedException)
        {
            // The store's epoch check rejects any write that is still pending.
            _parts.Outstanding.Forget(none);
        }
    }

    /// <summary>Drops the in-memory state of these shards' mailboxes. Waiting callers retry at the new owner.</summary>
    internal void Left(ImmutableArray<ShardEpoch> shards)
    {
        foreach (var rows in shards.GroupBy(static shard => ShardGroup.Of(shard.Shard).Number))
        {
            _shards.TellIfStarted(rows.Key, new ShardProtocol.RowsLeft([.. rows]));
        }
    }
}

/// <summary>The dependencies that the mailbox actors of a node share.</summary>
internal sealed record MailboxDependencies(
    IMailboxStore Store,
    ICommitter Committer,
    OutstandingWrites Outstanding,
    MailboxOptions Options,
    MailboxMetrics Metrics,
    QuotaNotices? Notices,
    ILogger Log,
    IShardHomes Homes,
    TimeProvider Time)
{
    public MailboxNotifications News { get; } = new();
}
