using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;
using Kind = MailCluster.Actors.Cluster.Wire.TransferState.Types.Kind;

namespace MailCluster.Actors.Sending;

/// <summary>
/// Runs transfers for other nodes, from source addresses that only this node has. It writes nothing to the queue: the
/// node that owns the remote domain records the result (<see cref="TransferDelegator"/>).
/// </summary>
internal sealed class DelegatedTransfers
{
    private const int ResultsMax = 20_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<(NodePeer Owner, ulong Ticket), Running> _running = [];

    // Results are kept for longer than the owner waits, so that a lost one can be sent again.
    private readonly BoundedCache<(NodePeer Owner, ulong Ticket), TransferState> _results;
    private readonly EntityRelay _relay;
    private readonly IRemoteTransport _smtp;
    private readonly LocalAddresses _addresses;
    private readonly int _runningMax;
    private readonly ILogger _log;
    private bool _isStopping;

    public DelegatedTransfers(
        EntityRelay relay, IRemoteTransport smtp, LocalAddresses addresses, int runningMax, ILogger log)
    {
        _relay = relay;
        _smtp = smtp;
        _addresses = addresses;
        _runningMax = runningMax;
        _log = log;
        _results = new(ResultsMax, TransferDelegator.SilenceMax * 2, relay.Time);
        relay.Handle<RunTransfer>((envelope, request) => Start(envelope.From, request));
        relay.Handle<TransferQuery>((envelope, query) => Answer(envelope.From, query));
        relay.LinkDown += owner => Cancel(other => other == owner);
    }

    /// <summary>
    /// Declines further transfers and cancels those that have not sent the whole message. The task ends when all
    /// results have been reported.
    /// </summary>
    public Task StopAsync()
    {
        lock (_gate)
        {
            _isStopping = true;
            Cancel(static _ => true);
            return Task.WhenAll(_running.Values.Select(static running => running.Done.Task).ToList());
        }
    }

    private void Start(NodePeer owner, RunTransfer request)
    {
        lock (_gate)
        {
            if (!_isStopping && _running.Count < _runningMax)
            {
                var running = new Running(new CancellationTokenSource(TransferDelegator.SilenceMax, _relay.Time));
                _running.Add((owner, request.Ticket), running);
                _ = RunAsync(owner, request, running);
                return;
            }
        }

        _relay.Tell(
            owner, new TransferState { Ticket = request.Ticket, Kind = _isStopping ? Kind.Declined : Kind.Busy });
    }

    private async Task RunAsync(NodePeer owner, RunTransfer request, Running running)
    {
        // Leaves the caller's lock.
        await Task.Yield();
        var state = await TrySendAsync(request, running.Stop.Token);
        state.Ticket = request.Ticket;
        _results.Set((owner, request.Ticket), state);
        _relay.Tell(owner, state);
        lock (_gate)
        {
            _ = _running.Remove((owner, request.Ticket));
            running.Stop.Dispose();
        }

        running.Done.SetResult();
    }

    private async Task<TransferState> TrySendAsync(RunTransfer request, CancellationToken stop)
    {
        try
        {
            var transfer = TransferWire.Read(request);
            if (_addresses.PartOf(transfer.Pool!) is not { } own)
            {
                return new() { Kind = Kind.Declined };
            }

            var end = await _smtp.SendAsync(transfer with { Pool = own }, stop);
            return TransferWire.Write(end);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return new() { Kind = Kind.Declined };
        }
        catch (Exception failure)
        {
            OutboundLog.SendFailed(_log, failure, request.Body, request.Domain);
            return new() { Kind = Kind.Failed };
        }
    }

    private void Answer(NodePeer owner, TransferQuery query)
    {
        TransferState? state = null;
        lock (_gate)
        {
            if (_running.TryGetValue((owner, query.Ticket), out var running))
            {
                running.Stop.CancelAfter(query.Cancel || _isStopping ? TimeSpan.Zero : TransferDelegator.SilenceMax);
                state = new() { Ticket = query.Ticket, Kind = Kind.Running };
            }
        }

        if (state is null && _results.TryGet((owner, query.Ticket), out var result))
        {
            state = result;
        }

        // If there is no result either, the request was lost. It is safe to repeat.
        state ??= new() { Ticket = query.Ticket, Kind = Kind.Busy };
        _relay.Tell(owner, state);
    }

    private void Cancel(Func<NodePeer, bool> isMeant)
    {
        lock (_gate)
        {
            foreach (var (_, running) in _running.Where(entry => isMeant(entry.Key.Owner)))
            {
                // The timer cancels on another thread, so that no callback runs under the lock.
                running.Stop.CancelAfter(TimeSpan.Zero);
            }
        }
    }

    private sealed record Running(CancellationTokenSource Stop)
    {
        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
