using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Shared;

namespace MailCluster.Actors.Sieve;

/// <summary>
/// Runs expensive scripts away from the caller's thread and on at most half of the CPUs. Sessions and cheap scripts are
/// therefore served while they run. Waiting tenants take turns, and so do the mailboxes of each tenant.
/// </summary>
internal sealed class HeavyWork
{
    private readonly Lock _gate = new();
    private readonly Rotation<TenantId, Rotation<MailboxId, Queue<TaskCompletionSource>>> _waiting = new();
    private int _running;

    public int Slots { get; init; } = Math.Max(1, Environment.ProcessorCount / 2);

    public async ValueTask<T> RunAsync<T>(Share share, Func<ValueTask<T>> work)
    {
        using var wait = CommandWaits.Begin(WaitKind.Filter, new("sieve"));
        await EnterAsync(share);
        try
        {
            await Task.Yield();
            return await work();
        }
        finally
        {
            Leave();
        }
    }

    private Task EnterAsync(Share share)
    {
        lock (_gate)
        {
            if (_running < Slots)
            {
                _running++;
                return Task.CompletedTask;
            }

            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Of(share.Tenant).Of(share.Mailbox).Enqueue(turn);
            return turn.Task;
        }
    }

    /// <summary>Passes the slot to the next in turn, or frees it.</summary>
    private void Leave()
    {
        lock (_gate)
        {
            if (_waiting.IsEmpty)
            {
                _running--;
                return;
            }

            var mailboxes = _waiting.First;
            var runs = mailboxes.First;
            runs.Dequeue().SetResult();
            mailboxes.Advance(hasMore: runs.Count > 0);
            _waiting.Advance(hasMore: !mailboxes.IsEmpty);
        }
    }

    /// <summary>The mailbox for which work is done.</summary>
    internal readonly record struct Share(TenantId Tenant, MailboxId Mailbox);

    /// <summary>Keys in round-robin order, each with what it has waiting.</summary>
    private sealed class Rotation<TKey, TWaiting>
        where TKey : notnull
        where TWaiting : new()
    {
        private readonly Dictionary<TKey, TWaiting> _byKey = [];
        private readonly Queue<TKey> _order = new();

        public bool IsEmpty => _order.Count == 0;

        public TWaiting First => _byKey[_order.Peek()];

        public TWaiting Of(TKey key)
        {
            if (!_byKey.TryGetValue(key, out var waiting))
            {
                _byKey[key] = waiting = new();
                _order.Enqueue(key);
            }

            return waiting;
        }

        /// <summary>Ends the turn of the first key.</summary>
        public void Advance(bool hasMore)
        {
            var key = _order.Dequeue();
            if (hasMore)
            {
                _order.Enqueue(key);
            }
            else
            {
                _byKey.Remove(key);
            }
        }
    }
}
