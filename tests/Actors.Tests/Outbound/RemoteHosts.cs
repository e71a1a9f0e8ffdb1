using System.Collections.Immutable;
using MailCluster.Actors.Outbound;
using MailCluster.Shared;
using MailCluster.Testing;

namespace MailCluster.Actors.Tests.Outbound;

/// <summary>Hosts elsewhere that take, put off and refuse what a test says, and remember what they took.</summary>
internal sealed class RemoteHosts(SeededScheduler scheduler) : IRemoteTransport
{
    private readonly Dictionary<string, int> _taken = [];
    private int _process;

    /// <summary>Of one attempt, by address; null: taken.</summary>
    public Func<string, RecipientEnd?> Judge { get; set; } = static _ => null;

    /// <summary>Domains whose hosts cannot be reached.</summary>
    public HashSet<string> Silent { get; } = [];

    /// <summary>There is no connection to spare.</summary>
    public bool IsFull { get; set; }

    public TimeSpan Time { get; set; } = TimeSpan.FromMilliseconds(20);

    /// <summary>Every transfer that began, in order.</summary>
    public List<Transfer> Transfers { get; } = [];

    public int UnderWay { get; private set; }

    public int MostUnderWay { get; private set; }

    /// <summary>How often an address got its message.</summary>
    public int Taken(string address) => _taken.GetValueOrDefault(address);

    /// <summary>Copies beyond the first: of processes that died after a host had the message.</summary>
    public int Repeated => _taken.Values.Sum(static count => count - 1);

    /// <summary>Tenants whose own smart host cannot be reached.</summary>
    public HashSet<long> BrokenRelays { get; } = [];

    /// <summary>How long it takes to give up on a host; null: <see cref="Time"/>.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>Tenants whose own smart host takes mail, also for silent domains.</summary>
    public HashSet<long> WorkingRelays { get; } = [];

    public bool HasOwnRoute(QueueKey queue) =>
        BrokenRelays.Contains(queue.Tenant.Value) || WorkingRelays.Contains(queue.Tenant.Value);

    public void ProcessDied()
    {
        _process++;
        UnderWay = 0;
    }

    public async Task<TransferEnd> SendAsync(Transfer transfer, CancellationToken cancellationToken)
    {
        var process = _process;
        Transfers.Add(transfer);
        MostUnderWay = Math.Max(MostUnderWay, ++UnderWay);
        var isDown = HasOwnRoute(transfer.Queue)
            ? BrokenRelays.Contains(transfer.Queue.Tenant.Value) : Silent.Contains(transfer.Queue.Domain);
        await Task.Delay(isDown ? Timeout ?? Time : Time, scheduler.Time, CancellationToken.None);
        if (process != _process)
        {
            // Of a process that is dead: nobody hears of it.
            return await new TaskCompletionSource<TransferEnd>().Task;
        }

        UnderWay--;
        if (IsFull)
        {
            return new TransferEnd.NotTried(new RemoteReply(0, "4.4.5", "All connections are in use"));
        }

        if (BrokenRelays.Contains(transfer.Queue.Tenant.Value))
        {
            return new TransferEnd.Unreachable("relay.tenant.test", new RemoteReply(0, "4.4.1", "No answer"));
        }

        var domain = transfer.Queue.Domain;
        if (Silent.Contains(domain) && !HasOwnRoute(transfer.Queue))
        {
            return new TransferEnd.Unreachable($"mx.{domain}", new RemoteReply(0, "4.4.1", "No answer"));
        }

        ImmutableArray<RecipientEnd> ends =
        [
            .. transfer.Recipients.Select(recipient => Judge(recipient.Address)
                ?? new RecipientEnd(RecipientFate.Taken, new RemoteReply(250, "2.0.0", "OK"))),
        ];
        foreach (var (recipient, end) in transfer.Recipients.Zip(ends))
        {
            if (end.Fate == RecipientFate.Taken)
            {
                _taken[recipient.Address] = Taken(recipient.Address) + 1;
            }
        }

        return new TransferEnd.Answered($"mx.{domain}", ends, PassesReportsOn: false);
    }
}
