using System.Collections.Immutable;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Storage;

/// <summary>The result of a write batch.</summary>
public enum CommitOutcome
{
    /// <summary>The write batch is durable and survives a power loss.</summary>
    Committed,

    /// <summary>
    /// The write batch itself was invalid, for example because a row was missing or a count did not match. The store
    /// never retries it.
    /// </summary>
    Refused,

    /// <summary>The commit queue was full. Nothing was written (451 4.3.0).</summary>
    LaneFull,

    /// <summary>The store failed, or this node no longer owns the shard. Nothing was written.</summary>
    StoreFailed,

    /// <summary>The disk is full; nothing was written (452 4.3.1).</summary>
    OutOfSpace,
}

/// <summary>
/// Is notified when a write batch ends. The callback runs on the store writer's thread, so it must only send an actor
/// message and return.
/// </summary>
public interface ICommitParticipant
{
    void Ended(CommitUnit unit, CommitOutcome outcome);
}

/// <summary>
/// A write batch: an atomic group of store operations from one or more actors. The write batch enters the commit queue
/// with its first contribution, so each mailbox's writes commit in the order in which its actor made them. It can
/// commit once the last contribution is in. Contributors never wait for each other, so an incomplete write batch blocks
/// the head of the queue only briefly.
/// </summary>
/// <remarks>
/// A delivery counts as one contributor, however many mailboxes it has. It contributes when the last one has joined.
/// </remarks>
public sealed class CommitUnit
{
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource<CommitOutcome> _completion =
        new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<StoreOperation> _operations;
    private readonly List<ICommitParticipant> _participants;
    private readonly List<ShardEpoch> _guards = [];
    private readonly int _contributors;
    private WaitScope _wait;
    private int _contributed;
    private bool _placed;
    private bool _refused;
    private bool _ended;

    /// <param name="contributors">
    /// The number of <see cref="Contribute"/> or <see cref="Withdraw"/> calls that complete the write batch; at least
    /// 1.
    /// </param>
    /// <param name="first">Operations that precede those of the contributors, such as the insert of the body.</param>
    public CommitUnit(int contributors, params ReadOnlySpan<StoreOperation> first)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(contributors, 1);
        _contributors = contributors;
        _operations = new List<StoreOperation>(contributors + first.Length);
        _operations.AddRange(first);
        _participants = new List<ICommitParticipant>(contributors);
        foreach (var operation in first)
        {
            Weight += operation.Weight;
        }
    }

    public Task<CommitOutcome> Completion => _completion.Task;

    /// <summary>The number of bytes that count against the limit of the commit queue.</summary>
    public long Weight { get; private set; }

    /// <summary>
    /// True if the write batch has a single contributor, so <see cref="ICommitter.TryEnqueue"/> sees all its
    /// operations.
    /// </summary>
    public bool HasOneContributor => _contributors == 1;

    /// <summary>True once every contributor has contributed or withdrawn. Only the store writer reads it.</summary>
    public bool IsComplete
    {
        get
        {
            lock (_gate)
            {
                return _contributed == _contributors;
            }
        }
    }

    /// <summary>
    /// True when a contributor withdrew: the store writer ends it as <see cref="CommitOutcome.Refused"/> without
    /// writing.
    /// </summary>
    public bool IsRefused
    {
        get
        {
            lock (_gate)
            {
                return _refused;
            }
        }
    }

    /// <summary>The writes, in order. Stable once <see cref="IsComplete"/>.</summary>
    public IReadOnlyList<StoreOperation> Operations => _operations;

    /// <summary>
    /// The shard epochs that must still be current when the write batch is written, one per shard. A store shared by
    /// several nodes fails the write batch (<see cref="CommitOutcome.StoreFailed"/>) if this node no longer owns one of
    /// the shards under that epoch (invariant I3). The list is stable once <see cref="IsComplete"/> is true.
    /// </summary>
    public IReadOnlyList<ShardEpoch> Guards => _guards;

    /// <summary>Set for an empty write batch that must end after all earlier writes to this mailbox.</summary>
    internal MailboxId? FenceOf { get; init; }

    /// <summary>The place in the commit queue. Only a store that lets write batches overtake sets it.</summary>
    internal long Sequence { get; set; }

    /// <summary>
    /// Adds one contributor's writes. Returns false if the commit queue was full or the write batch has already failed;
    /// nothing is written in that case.
    /// </summary>
    public bool Contribute(
        ICommitter committer, ICommitParticipant? participant, params ReadOnlySpan<StoreOperation> operations)
    {
        bool complete;
        lock (_gate)
        {
            if (_ended)
            {
                return false;
            }

            foreach (var operation in operations)
            {
                _operations.Add(operation);
                Weight += operation.Weight;
            }

            if (participant is not null)
            {
                _participants.Add(participant);
            }

            if (!_placed)
            {
                _placed = committer.TryEnqueue(this);
                if (!_placed)
                {
                    // The return value informs this participant. Any others are notified through Ended.
                    if (participant is not null)
                    {
                        _participants.RemoveAt(_participants.Count - 1);
                    }

                    _ended = true;
                    _completion.SetResult(CommitOutcome.LaneFull);
                    return false;
                }

                _wait = CommandWaits.Begin(WaitKind.Database);
            }

            _contributed++;
            complete = _contributed == _contributors;
        }

        if (complete)
        {
            committer.Completed(this);
        }

        return true;
    }

    /// <summary>
    /// Adds a shard epoch that must still be current at the commit. Call it before the contribution that depends on it.
    /// Pass the epoch under which the contributor loaded its state, never the node's current one. If a shard is given
    /// twice, the lower epoch is kept, so that the store rejects the write.
    /// </summary>
    public void Guard(ShardEpoch guard)
    {
        lock (_gate)
        {
            for (var i = 0; i < _guards.Count; i++)
            {
                if (_guards[i].Shard == guard.Shard)
                {
                    if (guard.Epoch < _guards[i].Epoch)
                    {
                        _guards[i] = guard;
                    }

                    return;
                }
            }

            _guards.Add(guard);
        }
    }

    /// <summary>Records that a contributor cannot take part. The whole write batch will be refused.</summary>
    public void Withdraw(ICommitter committer)
    {
        bool complete;
        lock (_gate)
        {
            if (_ended)
            {
                return;
            }

            _refused = true;
            _contributed++;
            complete = _contributed == _contributors;
            if (!_placed && complete)
            {
                _ended = true;
                _completion.SetResult(CommitOutcome.Refused);
                return;
            }
        }

        if (complete)
        {
            committer.Completed(this);
        }
    }

    /// <summary>Called once, by the store writer.</summary>
    public void End(CommitOutcome outcome)
    {
        ImmutableArray<ICommitParticipant> participants;
        lock (_gate)
        {
            if (_ended)
            {
                return;
            }

            _ended = true;
            participants = [.. _participants];
        }

        _wait.Dispose();
        foreach (var participant in participants)
        {
            participant.Ended(this, outcome);
        }

        _completion.TrySetResult(outcome);
    }
}
