using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Runtime.InteropServices;
using MailCluster.Actors;

namespace MailCluster.Frontend.Observability;

/// <summary>Process metrics with the standard Prometheus names. They are read at each scrape.</summary>
internal static class ProcessMetrics
{
    public static void Observe(Meter meter)
    {
        var start = StartTime();
        meter.CreateObservableCounter(
            "process.cpu", () => Environment.CpuUsage.TotalTime.TotalSeconds, "s", "User and system CPU time spent.");
        meter.CreateObservableGauge(
            "process.resident_memory", () => Environment.WorkingSet, "By", "Resident memory.");
        meter.CreateObservableGauge("process.start_time", () => start, "s",
            "Start time of the process, in seconds since the Unix epoch.");
        meter.CreateObservableGauge("process.open_fds", () => Count("/proc/self/fd"), "{file}", "Open file descriptors.");
        meter.CreateObservableGauge("process.max_fds", MaxFiles, "{file}", "Limit of open file descriptors.");
        meter.CreateObservableGauge("process.threads", () => Count("/proc/self/task"), "{thread}", "Threads of the process.");
        ObserveRuntime(meter);
        meter.CreateObservableGauge(
            "mailcluster.build_info", () => new Measurement<int>(1, new KeyValuePair<string, object?>(
                "version", ProgramVersion.Text)),
            description: "Always 1; the version is in the label.");
    }

    private static void ObserveRuntime(Meter meter)
    {
        meter.CreateObservableGauge(
            "dotnet.gc.heap_size", () => GC.GetGCMemoryInfo(GCKind.Any).HeapSizeBytes, "By",
            "Size of the managed heap after the last garbage collection.");
        meter.CreateObservableGauge(
            "dotnet.gc.committed", () => GC.GetGCMemoryInfo(GCKind.Any).TotalCommittedBytes, "By",
            "Memory committed by the garbage collector.");
        meter.CreateObservableCounter(
            "dotnet.gc.allocated", () => GC.GetTotalAllocatedBytes(), "By",
                "Total managed memory allocated since the process started.");
        meter.CreateObservableCounter(
            "dotnet.gc.pause", () => GC.GetTotalPauseDuration().TotalSeconds, "s",
            "Total time for which the garbage collector paused all threads.");
        meter.CreateObservableCounter(
            "dotnet.gc.collections", Collections, "{collection}", "Garbage collections, by generation.");
        meter.CreateObservableGauge(
            "dotnet.threadpool.threads", () => ThreadPool.ThreadCount, "{thread}", "Threads of the thread pool.");
        meter.CreateObservableGauge(
            "dotnet.threadpool.queue_length", () => ThreadPool.PendingWorkItemCount, "{item}",
            "Work items that wait for a thread.");
        meter.CreateObservableCounter(
            "dotnet.threadpool.completed_items", () => ThreadPool.CompletedWorkItemCount, "{item}",
                "Work items completed by the thread pool.");
        meter.CreateObservableCounter(
            "dotnet.monitor.lock_contention", () => Monitor.LockContentionCount, "{wait}",
            "Times a thread waited for a lock.");
    }

    /// <summary>.NET counts each collection for all younger generations too, so those counts are subtracted.</summary>
    private static IEnumerable<Measurement<int>> Collections() =>
        Enumerable.Range(0, GC.MaxGeneration + 1).Select(generation => new Measurement<int>(
            GC.CollectionCount(generation) - (generation < GC.MaxGeneration ? GC.CollectionCount(generation + 1) : 0),
            new KeyValuePair<string, object?>("generation", generation)));

    private static double StartTime()
    {
        using var process = Process.GetCurrentProcess();
        return new DateTimeOffset(process.StartTime).ToUnixTimeMilliseconds() / 1000.0;
    }

    private static double MaxFiles()
    {
        try
        {
            var line = File.ReadLines("/proc/self/limits")
                .FirstOrDefault(one => one.StartsWith("Max open files", StringComparison.Ordinal), "");
            return line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, _, _, var soft, ..]
                && double.TryParse(soft, CultureInfo.InvariantCulture, out var limit) ? limit : double.PositiveInfinity;
        }
        catch (IOException)
        {
            return double.NaN;
        }
    }

    /// <summary>
    /// Counts the entries of a directory with readdir. .NET's enumeration also looks up the target of each link, which
    /// takes most of a second for 20,000 connections instead of 20 ms.
    /// </summary>
    private static double Count(string directory)
    {
        var handle = OpenDirectory(directory);
        if (handle == 0)
        {
            return double.NaN;
        }

        // Exclude "." and "..", and in /proc/self/fd also the descriptor that is used to read the directory.
        var count = directory == "/proc/self/fd" ? -3 : -2;
        while (ReadDirectory(handle) != 0)
        {
            count++;
        }

        _ = CloseDirectory(handle);
        return count;
    }

    [DllImport("libc", EntryPoint = "opendir", CharSet = CharSet.Ansi, BestFitMapping = false)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint OpenDirectory(string name);

    [DllImport("libc", EntryPoint = "readdir")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint ReadDirectory(nint directory);

    [DllImport("libc", EntryPoint = "closedir")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int CloseDirectory(nint directory);
}
