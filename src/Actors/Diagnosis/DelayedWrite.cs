using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Diagnosis;

/// <summary>
/// Runs a write one minute after the first change, so that all changes of that minute share it. No timer runs while
/// nothing changes. A write that fails is repeated after another minute.
/// </summary>
internal sealed class DelayedWrite : IAsyncDisposable
{
    public static readonly TimeSpan Delay = TimeSpan.FromMinutes(1);

    private readonly Func<Task> _write;
    private readonly ITimer _timer;
    private readonly SemaphoreSlim _writing = new(1, 1);
    private int _isDue;

    public DelayedWrite(Func<Task> write, TimeProvider time)
    {
        _write = write;
        _timer = time.CreateTimer(state => _ = FlushAsync(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    public void Changed()
    {
        if (Volatile.Read(ref _isDue) == 0 && Interlocked.Exchange(ref _isDue, 1) == 0)
        {
            _timer.Change(Delay, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Writes now if anything has changed. It completes normally if the store is unavailable.</summary>
    public async Task FlushAsync()
    {
        await _writing.WaitAsync();
        try
        {
            if (Interlocked.Exchange(ref _isDue, 0) == 1)
            {
                await _write();
            }
        }
        catch (StoreUnavailableException)
        {
            Changed();
        }
        finally
        {
            _writing.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _timer.DisposeAsync();
        await FlushAsync();
    }
}
