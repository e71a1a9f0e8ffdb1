using System.Runtime.InteropServices;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Frontend.Options;
using MailCluster.Shared.Cluster;
using MailCluster.Storage;
using MailCluster.Storage.Postgres.Cluster;

namespace MailCluster.Frontend.WarmUp;

/// <summary>
/// Runs the usual code of a cluster node before it joins, so that the runtime has loaded and compiled it when the first
/// client comes (decision 98). Nothing in it can fail the start, or delay it beyond <see cref="NodeOptions.WarmUp"/>.
/// </summary>
internal sealed class NodeWarmUp(MailClusterOptions options, TimeProvider time)
{
    /// <summary>The runtime optimizes a method after 256 calls, so further rounds would gain little.</summary>
    private const int RoundsMax = 300;

    /// <summary>The share of the time for the rounds. The rest is for closing the scratch node.</summary>
    private const double RoundsShare = 0.93;

    private static readonly TimeSpan s_checkInterval = TimeSpan.FromSeconds(1);

    /// <summary>Is completed with the reason as soon as the node must start at once.</summary>
    private readonly TaskCompletionSource<string> _hurry = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly TaskCompletionSource _signal = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Exception? _failure;
    private volatile int _rounds;
    private volatile bool _isStartUnderWay;

    /// <summary>Returns null if the node has no warm-up. A signal ends it, and the node must then not start.</summary>
    public async Task<WarmUpResult?> RunAsync(StartupHealth health)
    {
        if (options.Store.Kind != StoreKind.PostgreSql || options.Node.WarmUp == TimeSpan.Zero)
        {
            return null;
        }

        var started = time.GetTimestamp();
        var cpuBefore = Environment.CpuUsage.TotalTime;
        Task work;
        using (PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal))
        using (PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal))
        {
            // Opening a store cannot be cancelled. If it takes too long, it is cleaned up while the node starts.
            work = Task.Run(() => TryWorkAsync(health));
            Task ended = Task.WhenAny(work, _hurry.Task);
            await ended.WaitAsync(options.Node.WarmUp, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _isStartUnderWay = true;
        health.IsWarmingUp = false;
        if (_signal.Task.IsCompleted)
        {
            // The process is about to exit, and should leave no files.
            await work;
        }

        return new(_rounds, time.GetElapsedTime(started), Environment.CpuUsage.TotalTime - cpuBefore)
        {
            Hurry = _hurry.Task.IsCompleted ? await _hurry.Task : null,
            Failure = _failure,
            IsSignalled = _signal.Task.IsCompleted,
        };
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;
        _signal.TrySetResult();
    }

    private async Task TryWorkAsync(StartupHealth health)
    {
        using var end = new CancellationTokenSource(options.Node.WarmUp * RoundsShare, time);
        var signalWatch = EndAtSignalAsync(end);
        try
        {
            ScratchNode.RemoveFiles(options);

            // The first socket of a process fixes the mode of all. This one keeps that of a cluster node.
            await using var table = new NodeTableReader(options.Store.ConnectionString);
            if (await FindHurryAsync(table, end.Token) is { } hurry)
            {
                _hurry.TrySetResult(hurry);
                return;
            }

            health.IsWarmingUp = true;
            await Task.WhenAll(WatchAsync(table, end), PlayAsync(end));
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            _hurry.TrySetResult("the database did not answer in time");
        }
        catch (Exception failure)
        {
            // A cold node is better than none, so the start goes on after any failure.
            _failure = failure;
        }
        finally
        {
            await end.CancelAsync();
            await signalWatch;
        }
    }

    private async Task EndAtSignalAsync(CancellationTokenSource end)
    {
        await _signal.Task.WaitAsync(end.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await end.CancelAsync();
    }

    private async Task<string?> FindHurryAsync(NodeTableReader table, CancellationToken cancellationToken)
    {
        try
        {
            return WarmUpRule.FindHurry(options.Node.Name, await table.ReadAsync(cancellationToken));
        }
        catch (Exception failure) when (failure is StoreUnavailableException or StoreOpenException)
        {
            // The database may be new. If it cannot be used, the start itself reports why.
            cancellationToken.ThrowIfCancellationRequested();
            return "no other node is known to be serving";
        }
    }

    /// <summary>Ends the warm-up if the other nodes stop meanwhile.</summary>
    private async Task WatchAsync(NodeTableReader table, CancellationTokenSource end)
    {
        try
        {
            while (!_hurry.Task.IsCompleted)
            {
                await Task.Delay(s_checkInterval, time, end.Token);
                if (await FindHurryAsync(table, end.Token) is { } hurry)
                {
                    _hurry.TrySetResult(hurry);
                }
            }
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The rounds have ended.
        }
        finally
        {
            await end.CancelAsync();
        }
    }

    private async Task PlayAsync(CancellationTokenSource end)
    {
        try
        {
            await using var dns = new ScratchDns();
            await using var remote = new ScratchRemoteServer();
            await using var node = await ScratchNode.StartAsync(options, dns, remote.Port, time, end.Token);
            var clients = new WarmUpClients(node, remote);
            while (_rounds < RoundsMax)
            {
                await clients.PlayRoundAsync(_rounds, end.Token);
                _rounds++;
            }
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The time is over.
        }
        finally
        {
            await end.CancelAsync();
            ScratchNode.RemoveFiles(options);
        }

        // This pauses all threads, which must not happen while the node joins.
        if (!_isStartUnderWay)
        {
            ProcessHeaps.Release();
        }
    }
}
