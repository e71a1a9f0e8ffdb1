using Xunit;

namespace MailCluster.Frontend.Tests;

/// <summary>
/// A disposed timer may still fire once on a pool thread, where an exception ends the process. A node that had shut
/// down cleanly would then appear to have crashed.
/// </summary>
public sealed class LateTickTests
{
    [Fact]
    public async Task A_timer_tick_during_shutdown_does_not_throw()
    {
        var time = new RecordedTimers();
        var node = new RunningNode { Time = time };
        await node.InitializeAsync();
        await node.Node.DisposeAsync();

        // These are the network layer's monitors and clocks, the actors' timers and the store's sweeps.
        Assert.True(time.Timers.Count >= 6, $"Only {time.Timers.Count} timers were made.");
        Assert.All(time.Timers, static timer => timer.Callback(timer.State));
        Directory.Delete(Path.GetDirectoryName(node.DataDirectory)!, recursive: true);
    }

    private sealed class RecordedTimers : TimeProvider
    {
        private readonly Lock _gate = new();
        private readonly List<(TimerCallback Callback, object? State)> _timers = [];

        public IReadOnlyList<(TimerCallback Callback, object? State)> Timers
        {
            get
            {
                lock (_gate)
                {
                    return [.. _timers];
                }
            }
        }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            lock (_gate)
            {
                _timers.Add((callback, state));
            }

            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
