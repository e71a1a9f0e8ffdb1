using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>A bounded list of requests that wait for a shard's owner to change or to become reachable.</summary>
internal sealed class OwnerWaits(ActorSystem system, IShardHomes owners, int max)
{
    private readonly Lock _gate = new();
    private readonly List<Wait> _waits = [];

    /// <summary>Waits until the shard's owner changes, the link to it comes up, or the time has passed.</summary>
    /// <exception cref="AskFailedException">Too many requests are waiting, or the node is stopping.</exception>
    public async ValueTask UntilAsync(ShardId shard, ShardHome seen, TimeSpan time)
    {
        var end = new Question<bool>(system);
        var wait = new Wait(shard, seen, end);
        if (!TryAdd(wait))
        {
            end.Refuse(AskFailure.MailboxFull);
        }
        else if (owners.Find(shard) != seen)
        {
            end.Answer(true);
        }

        try
        {
            await end.UntilAsync(time);
        }
        catch (AskFailedException failure) when (failure.Why == AskFailure.DeadlinePassed)
        {
            // The wait timed out, which is a normal outcome.
        }
        finally
        {
            Remove(wait);
        }
    }

    public void OwnersChanged() => Wake(wait => owners.Find(wait.Shard) != wait.Seen);

    public void Linked(NodePeer peer) => Wake(wait => wait.Seen.Kind == HomeKind.There && wait.Seen.Peer == peer);

    private bool TryAdd(Wait wait)
    {
        lock (_gate)
        {
            if (_waits.Count >= max)
            {
                return false;
            }

            wait.Index = _waits.Count;
            _waits.Add(wait);
            return true;
        }
    }

    private void Remove(Wait wait)
    {
        lock (_gate)
        {
            if (wait.Index < 0)
            {
                return;
            }

            var last = _waits[^1];
            _waits[wait.Index] = last;
            last.Index = wait.Index;
            _waits.RemoveAt(_waits.Count - 1);
            wait.Index = -1;
        }
    }

    private void Wake(Func<Wait, bool> isOver)
    {
        Wait[] woken;
        lock (_gate)
        {
            if (_waits.Count == 0)
            {
                return;
            }

            woken = [.. _waits.Where(isOver)];
        }

        foreach (var wait in woken)
        {
            wait.Waiting.Answer(true);
        }
    }

    private sealed class Wait(ShardId shard, ShardHome seen, IActorRef waiting)
    {
        public ShardId Shard => shard;

        public ShardHome Seen => seen;

        public IActorRef Waiting => waiting;

        /// <summary>Index in the list of waits; -1 if it is not in the list.</summary>
        public int Index { get; set; } = -1;
    }
}
