using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Outbound;

/// <summary>
/// Tells the home of a domain that something waits for it, here or at another node. A tell that cannot be sent is kept
/// and tried again; one that is lost on its way costs the time until that home's next look.
/// </summary>
public sealed class OutboundTells
{
    /// <summary>Queues that could not be told of; beyond it their homes find them by themselves.</summary>
    private const int UntoldMax = 10_000;

    private readonly Lock _gate = new();
    private readonly ShardAsks? _asks;
    private readonly HashSet<QueueKey> _untoldKnown = [];
    private readonly Queue<QueueKey> _untold = new();

    /// <param name="asks">Null: a lone node.</param>
    public OutboundTells(ShardAsks? asks)
    {
        _asks = asks;
        if (asks is not null)
        {
            asks.Handle(Envelope.BodyOneofCase.OutboundArrived, OnArrived);
            asks.Homes.Changed += TellAgain;
            asks.LinkUp += _ => TellAgain();
        }
    }

    /// <summary>Hears of queues whose home is here; set before the first message.</summary>
    internal Action<QueueKey, ImmutableArray<SpoolRow>>? Here { get; set; }

    /// <summary>Hears of domains whose home is here and that an operator wants tried now.</summary>
    internal Action<QueueKey>? RetriedHere { get; set; }

    /// <summary>Hears of queues whose home is here and of which an operator has held or removed rows.</summary>
    internal Action<QueueKey>? WithdrawnHere { get; set; }

    /// <summary>These rows are committed; those for mailboxes are passed over.</summary>
    internal void Committed(ImmutableArray<SpoolRow> rows)
    {
        if (rows is [{ Remote: { } only, IsParked: false }])
        {
            Tell(only.Queue, rows);
            return;
        }

        foreach (var queue in rows.Where(static row => row is { Remote: not null, IsParked: false })
            .GroupBy(static row => row.Remote!.Queue))
        {
            Tell(queue.Key, [.. queue]);
        }
    }

    /// <summary>Something of the queue is due that was not, whatever its hosts answered before.</summary>
    internal void Retry(QueueKey queue)
    {
        var home = _asks?.Homes.Find(new ShardId(0, queue.Shard));
        if (home is { Kind: HomeKind.There })
        {
            _asks!.Tell(home.Value.Peer, new Envelope
            {
                OutboundArrived = new() { Domain = queue.Domain, Tenant = queue.Tenant.Value, IsRetry = true },
            });
        }
        else
        {
            RetriedHere?.Invoke(queue);
        }
    }

    /// <summary>Rows were held or removed. If this tell is lost, the home finds out at its next refresh.</summary>
    internal void Withdrawn(QueueKey queue)
    {
        if (_asks?.Homes.Find(new ShardId(0, queue.Shard)) is { Kind: HomeKind.There } home)
        {
            _asks.Tell(home.Peer, new Envelope
            {
                OutboundArrived = new() { Domain = queue.Domain, Tenant = queue.Tenant.Value, IsWithdrawn = true },
            });
        }
        else
        {
            WithdrawnHere?.Invoke(queue);
        }
    }

    private void Tell(QueueKey queue, ImmutableArray<SpoolRow> rows)
    {
        var home = _asks?.Homes.Find(new ShardId(0, queue.Shard));
        if (home is null or { Kind: HomeKind.Here })
        {
            Here?.Invoke(queue, rows);
            return;
        }

        var arrived = new OutboundArrived { Domain = queue.Domain, Tenant = queue.Tenant.Value };
        if (home.Value.Kind == HomeKind.There
            && _asks!.Tell(home.Value.Peer, new Envelope { OutboundArrived = arrived }))
        {
            return;
        }

        lock (_gate)
        {
            if (_untold.Count < UntoldMax && _untoldKnown.Add(queue))
            {
                _untold.Enqueue(queue);
            }
        }
    }

    private void OnArrived(RemoteAsk tell)
    {
        var arrived = tell.Envelope.OutboundArrived;
        var queue = new QueueKey(arrived.Domain, new TenantId(arrived.Tenant));

        // A home that has just changed is told by itself when it looks.
        if (_asks!.Homes.Find(new ShardId(0, queue.Shard)).Kind == HomeKind.Here)
        {
            if (arrived.IsWithdrawn)
            {
                WithdrawnHere?.Invoke(queue);
            }
            else if (arrived.IsRetry)
            {
                RetriedHere?.Invoke(queue);
            }
            else
            {
                Here?.Invoke(queue, []);
            }
        }
    }

    private void TellAgain()
    {
        List<QueueKey> again;
        lock (_gate)
        {
            again = [.. _untold];
            _untold.Clear();
            _untoldKnown.Clear();
        }

        foreach (var queue in again)
        {
            Tell(queue, []);
        }
    }
}
