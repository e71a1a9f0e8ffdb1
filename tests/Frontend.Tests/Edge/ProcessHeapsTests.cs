using MailCluster.Frontend.Edge.Timers;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

public sealed class ProcessHeapsTests
{
    [Fact]
    public void Releasing_memory_does_not_pause_the_process_to_compact_a_large_heap()
    {
        var large = GC.AllocateUninitializedArray<byte>(300 * 1024 * 1024);

        // The runtime may start a collection of its own during one attempt.
        var paused = Enumerable.Range(0, 3).Select(static attempt =>
        {
            var before = GC.GetGCMemoryInfo(GCKind.FullBlocking).Index;
            ProcessHeaps.Release();
            return GC.GetGCMemoryInfo(GCKind.FullBlocking).Index != before;
        });

        Assert.Contains(false, paused);
        GC.KeepAlive(large);
    }

    [Fact]
    public void A_large_heap_is_collected_near_the_memory_limit()
    {
        var large = GC.AllocateUninitializedArray<byte>(300 * 1024 * 1024);
        var before = GC.GetGCMemoryInfo(GCKind.FullBlocking).Index;

        ProcessHeaps.ReleaseNearLimit(lease: null);

        Assert.NotEqual(before, GC.GetGCMemoryInfo(GCKind.FullBlocking).Index);
        GC.KeepAlive(large);
    }
}
