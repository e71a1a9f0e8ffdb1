using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Outbound;

/// <summary>
/// Notifies the node that owns a domain, this one or another, that mail is queued for it. A notification that cannot be
/// sent is kept and retried. If one is lost in transit, the mail waits for that node's next scan.
/// </summary>
public sealed class OutboundTells
{
    /// <summary>
    /// The maximum number of unsent notifications kept. Beyond it, the owners find the mail by scanning.
    /// </summary>
    private const int UntoldMax = 10_000;

    private readonly Lock _gate = new();
    private readonly ShardAsks? _asks;
    private readonly HashSet<QueueKey> _untoldKnown = [];
    private readonly Queue<QueueKey> _untold = new();

    /// <param name="asks">Null on a single node.</param>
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

    /// <summary>Is called for new mail in a queue that this node owns. Set it before the first message.</summary>
    internal Action<QueueKey, ImmutableArray<SpoolRow>>? Here { get; set; }

    /// <summary>Is called when an operator requests a retry of a queue that this node owns.</summary>
    internal Action<QueueKey>? RetriedHere { get; set; }

    /// <summary>Is called when an operator has held or removed rows of a queue that this node owns.</summary>
    internal Action<QueueKey>? WithdrawnHere { get; set; }

    /// <summary>Announces newly committed rows. Rows for local mailboxes and held rows are ignored.</summary>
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

    /// <summary>Asks the owning node to retry the queue now, even if its domain is in backoff.</summary>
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

    /// <summary>
    /// Announces that rows were held or removed. If the notification is lost, the owner finds out at its next refresh.
    /// </summary>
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

        // If the domain has just moved, its new owner finds the mail in its own scan.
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
