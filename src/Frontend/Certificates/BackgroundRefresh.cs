using System.Threading.Channels;
using MailCluster.Actors.Storage;

namespace MailCluster.Frontend.Certificates;

/// <summary>
/// Repeats a job on request and at an interval. Requests that arrive meanwhile share the next run. After each run it
/// pauses in proportion to the time that the run took, so a stream of changes cannot keep the database busy.
/// </summary>
internal sealed class BackgroundRefresh(
    string what, Func<CancellationToken, Task> job, TimeSpan interval, TimeProvider time, ILogger log)
{
    private const int PauseFactor = 20;
    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(5);

    private readonly Wakeup _wakeup = new(time);

    public void Request() => _wakeup.Set();

    /// <summary>Runs the job now and then repeatedly. It ends only by cancellation.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var started = time.GetTimestamp();
            var isDone = await TryAsync(what, job, log, cancellationToken);
            var pause = time.GetElapsedTime(started) * PauseFactor;
            await Task.Delay(isDone && pause < PauseMax ? pause : PauseMax, time, cancellationToken);
            if (isDone)
            {
                await _wakeup.WaitAsync(interval, cancellationToken);
            }
        }
    }

    /// <summary>Runs a job once and logs its failure. An outage of the store is logged by the store.</summary>
    public static async Task<bool> TryAsync(
        string what, Func<CancellationToken, Task> job, ILogger log, CancellationToken cancellationToken)
    {
        try
        {
            await job(cancellationToken);
            return true;
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            if (e is not StoreUnavailableException)
            {
                AcmeLog.JobFailed(log, what, e);
            }

            return false;
        }
    }
}

/// <summary>Wakes one waiting loop. A wake-up is kept until the loop waits.</summary>
internal sealed class Wakeup(TimeProvider time)
{
    private readonly Channel<bool> _set =
        Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });

    public void Set() => _set.Writer.TryWrite(true);

    public async Task WaitAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        await using var timer = time.CreateTimer(_ => Set(), null, timeout, Timeout.InfiniteTimeSpan);
        _ = await _set.Reader.ReadAsync(cancellationToken);
    }
}
