using System.Net.Sockets;

namespace MailCluster.Frontend.Edge.Accept;

/// <summary>
/// Queues accepted connections while the node is busy. Users go before "strangers" (clients of gateway listeners), and
/// each group is served in arrival order. Each listener limits its own entries. Not thread-safe.
/// </summary>
internal sealed class AcceptQueue(EdgeMetrics metrics)
{
    /// <summary>
    /// One in this many admissions goes to a gateway client even if users wait, to prevent starvation.
    /// </summary>
    private const int GatewayShare = 4;

    private readonly Queue<Waiting> _users = [];
    private readonly Queue<Waiting> _gatewayClients = [];
    private int _turns;

    public int Count => _users.Count + _gatewayClients.Count;

    /// <param name="since">The arrival time, on the same clock as <see cref="Age"/>.</param>
    public void Add(MailAccept listener, Socket client, long since)
    {
        (listener.IsGateway ? _gatewayClients : _users).Enqueue(new(listener, client, since));
        metrics.Waiting(listener.IsGateway, 1);
    }

    /// <summary>Returns how long the oldest connection of that group has waited, or 0 if there is none.</summary>
    public long Age(bool isGateway, long now) =>
        (isGateway ? _gatewayClients : _users).TryPeek(out var first) ? now - first.Since : 0;

    /// <summary>Dequeues the next connection, or returns null. The caller must admit it outside any lock.</summary>
    public Waiting? TakeNext()
    {
        var isGateway = _users.Count == 0 || ++_turns % GatewayShare == 0;
        if (!(isGateway ? _gatewayClients : _users).TryDequeue(out var next) && !_users.TryDequeue(out next))
        {
            return null;
        }

        metrics.Waiting(next.Listener.IsGateway, -1);
        return next;
    }

    /// <summary>Removes and returns the waiting connections of a listener that has stopped accepting.</summary>
    public List<Waiting> TakeAll(MailAccept listener)
    {
        var all = new List<Waiting>();
        var queue = listener.IsGateway ? _gatewayClients : _users;
        for (var left = queue.Count; left > 0; left--)
        {
            var one = queue.Dequeue();
            if (one.Listener == listener)
            {
                metrics.Waiting(listener.IsGateway, -1);
                all.Add(one);
            }
            else
            {
                queue.Enqueue(one);
            }
        }

        return all;
    }

    public readonly record struct Waiting(MailAccept Listener, Socket Client, long Since)
    {
        public void Admit() => Listener.Admit(Client);
    }
}
