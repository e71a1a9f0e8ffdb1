using System.Collections.Immutable;
using MailCluster.Actors.Outbound;
using MailCluster.Shared;
using MailCluster.Testing;

namespace MailCluster.Actors.Tests.Outbound;

/// <summary>
/// Fake remote servers that accept, defer or reject mail as the test specifies, and record what they accepted.
/// </summary>
internal sealed class RemoteHosts(SeededScheduler scheduler) : IRemoteTransport
{
    private readonly Dictionary<string, int> _taken = [];
    private int _process;

    /// <summary>Decides the result of one attempt for an address. Null means accepted.</summary>
    public Func<string, RecipientEnd?> Judge { get; set; } = static _ => null;

    /// <summary>The domains whose servers are unreachable.</summary>
    public HashSet<string> Silent { get; } = [];

    /// <summary>Simulates a connection pool with no free connection.</summary>
    public bool IsFull { get; set; }

    public TimeSpan Time { get; set; } = TimeSpan.FromMilliseconds(20);

    /// <summary>Every transfer that began, in order.</summary>
    public List<Transfer> Transfers { get; } = [];

    public int UnderWay { get; private set; }

    public int MostUnderWay { get; private set; }

    /// <summary>Returns how many times an address received its message.</summary>
    public int Taken(string address) => _taken.GetValueOrDefault(address);

    /// <summary>The number of duplicates, caused by a process dying after a server had accepted the message.</summary>
    public int Repeated => _taken.Values.Sum(static count => count - 1);

    /// <summary>Tenants whose own smart host cannot be reached.</summary>
    public HashSet<long> BrokenRelays { get; } = [];

    /// <summary>How long it takes to give up on a server. Defaults to <see cref="Time"/>.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>Tenants whose own smart host accepts mail, even for unreachable domains.</summary>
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
            // The process is dead, so this transfer never completes.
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
