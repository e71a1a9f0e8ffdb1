using System.Runtime.InteropServices;

namespace MailCluster.Frontend.Edge.Timers;

/// <summary>
/// Returns freed memory to the system from the managed heap and from the native heap that TLS, the store and the JIT
/// use. The native calls exist only in glibc, and are skipped with other C libraries.
/// </summary>
internal static class ProcessHeaps
{
    // M_ARENA_MAX in glibc's malloc.h.
    private const int ArenaMax = -8;

    /// <summary>
    /// The largest managed heap to compact. That takes more than a second per GiB, and the pause must be far shorter
    /// than a cluster lease, even on an idle node.
    /// </summary>
    private const long CompactedOctetsMax = 256 * 1024 * 1024;

    private const long CompactedOctetsPerLeaseSecond = 100 * 1024 * 1024;

    /// <summary>
    /// Limits malloc to one arena per four cores. Call it before the first connection. By default glibc creates up to
    /// eight per core, and memory freed in one is not reused by another. An idle TLS connection then costs 58 KiB
    /// instead of 35 KiB.
    /// </summary>
    public static void LimitArenas() =>
        Call(static () => MallOpt(ArenaMax, Math.Max(1, Environment.ProcessorCount / 4)));

    /// <summary>
    /// Returns the free pages of both heaps to the system. Compacting the managed heap pauses all managed threads, so a
    /// large one is left to the runtime.
    /// </summary>
    public static void Release() => Release(CompactedOctetsMax);

    /// <summary>
    /// Also compacts a large heap, because a node that defers mail allocates too little for the runtime to collect it.
    /// </summary>
    /// <param name="lease">The cluster lease that the pause must not endanger, or null on a single node.</param>
    public static void ReleaseNearLimit(TimeSpan? lease) => Release(lease is { TotalSeconds: var seconds }
        ? Math.Max(CompactedOctetsMax, (long)(seconds * CompactedOctetsPerLeaseSecond)) : long.MaxValue);

    private static void Release(long compactedOctetsMax)
    {
        if (GC.GetTotalMemory(forceFullCollection: false) <= compactedOctetsMax)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }

        Call(static () => MallocTrim(0));
    }

    private static void Call(Func<int> call)
    {
        try
        {
            _ = call();
        }
        catch (Exception e) when (e is EntryPointNotFoundException or DllNotFoundException)
        {
            // Not glibc.
        }
    }

    [DllImport("libc", EntryPoint = "mallopt")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int MallOpt(int parameter, int value);

    [DllImport("libc", EntryPoint = "malloc_trim")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int MallocTrim(nint pad);
}
