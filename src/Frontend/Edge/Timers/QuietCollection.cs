namespace MailCluster.Frontend.Edge.Timers;

/// <summary>
/// Releases memory while the node is idle, so that idle connections do not keep the garbage from their setup. It runs
/// only when no client is active and enough memory has been allocated to make it worthwhile.
/// </summary>
internal sealed class QuietCollection : IDisposable
{
    /// <summary>How long all connections must be silent. It is longer than a typical gap between bursts.</summary>
    private const long QuietMilliseconds = 1_500;

    /// <summary>The minimum allocation since the last collection that justifies another.</summary>
    private const long WorthwhileOctets = 4 * 1024 * 1024;

    /// <summary>
    /// A higher minimum for when no client has been active since then, because cluster traffic allocates constantly.
    /// </summary>
    private const long WorthwhileAgainOctets = 64 * 1024 * 1024;

    /// <summary>
    /// Allocating this much between two checks means that the node is busy with work for other nodes.
    /// </summary>
    private const long BusyOctets = 2 * 1024 * 1024;

    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    /// <summary>The allocation at the last release. The heaps belong to the process, so its nodes share this.</summary>
    private static long s_allocated;

    private readonly IdleClock _clock;
    private readonly ITimer _timer;
    private long _looked;
    private bool _isDone;

    public QuietCollection(IdleClock clock, TimeProvider time)
    {
        _clock = clock;
        _timer = time.CreateTimer(static state => ((QuietCollection)state!).Look(), this, LookInterval, LookInterval);
    }

    public void Dispose() => _timer.Dispose();

    private void Look()
    {
        var allocated = GC.GetTotalAllocatedBytes();
        var isBusy = allocated - _looked >= BusyOctets;
        _looked = allocated;
        if (_clock.QuietMilliseconds < QuietMilliseconds)
        {
            _isDone = false;
            return;
        }

        // The timer keeps firing during a slow release, and must not begin another.
        var released = Volatile.Read(ref s_allocated);
        if (isBusy || allocated - released < (_isDone ? WorthwhileAgainOctets : WorthwhileOctets)
            || Interlocked.CompareExchange(ref s_allocated, allocated, released) != released)
        {
            return;
        }

        ProcessHeaps.Release();
        _looked = GC.GetTotalAllocatedBytes();
        Volatile.Write(ref s_allocated, _looked);
        _isDone = true;
    }
}
