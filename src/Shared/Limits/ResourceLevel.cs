using System.Collections.Immutable;

namespace MailCluster.Shared.Limits;

/// <summary>Used memory and its limit, in bytes, for a container, an enclosing container or the machine.</summary>
public readonly record struct MemoryUse(long Used, long Limit);

/// <summary>
/// Disk and memory readings in bytes. A value that could not be read is null and never causes back pressure.
/// </summary>
/// <param name="FreeDisk">Available space on the file system of the data directory.</param>
/// <param name="ReusableDisk">Free pages in the store, which it reuses before it grows.</param>
/// <param name="ProcessMemory">The resident set size of the process.</param>
/// <param name="Memories">
/// Every memory limit that applies to the process; empty if there is none or none is readable.
/// </param>
public sealed record ResourceReading(
    long? FreeDisk, long ReusableDisk, long? ProcessMemory, ImmutableArray<MemoryUse> Memories);

/// <param name="MinFreeDisk">Minimum free disk space in bytes; 0 disables the check.</param>
/// <param name="MaxProcessMemory">Maximum process memory in bytes; null means 85 % of the lowest memory limit.</param>
public sealed record ResourceThresholds(long MinFreeDisk, long? MaxProcessMemory)
{
    /// <summary>The remaining 15 % covers the process's peaks between two readings.</summary>
    private const int ProcessPercent = 85;

    /// <summary>
    /// Threshold for the total memory use of a container or machine, including other processes. It is Exchange's "high"
    /// threshold for all processes. It is above 85 so that other processes' steady use does not block mail permanently.
    /// </summary>
    private const int WholePercent = 94;

    /// <summary>
    /// Returns the free disk space. The store's reusable pages count for at most half of the required minimum, because
    /// its log and temporary files need space in the file system.
    /// </summary>
    public long? FreeDisk(ResourceReading reading) =>
        reading.FreeDisk + Math.Min(reading.ReusableDisk, MinFreeDisk / 2);

    /// <summary>Returns the memory allowed for the process, or null if there is no limit.</summary>
    public long? ProcessMemory(ResourceReading reading) => MaxProcessMemory
        ?? (reading.Memories.IsEmpty ? null : Share(reading.Memories.Min(memory => memory.Limit), ProcessPercent));

    /// <summary>True if the process uses more than the level at which memory back pressure ends.</summary>
    public bool IsProcessNearCeiling(ResourceReading reading) =>
        ProcessMemory(reading) is { } allowed
            && reading.ProcessMemory > Share(allowed, ResourceLevel.MemoryRecoveryPercent);

    public static long WholeMemory(MemoryUse memory) => Share(memory.Limit, WholePercent);

    internal static long Share(long octets, int percent) => octets / 100 * percent;
}

/// <summary>
/// Tracks which resources are low (OXSMTP-EV-12), with hysteresis. A resource becomes low at its threshold and recovers
/// only some way past it, so that a node at its limit does not flap.
/// </summary>
public readonly record struct ResourceLevel(bool IsDiskShort, bool IsProcessShort, bool IsMemoryShort)
{
    /// <summary>Disk recovers at 110 % of the required free space, and memory at 95 % of the allowed use.</summary>
    private const int MarginOfDisk = 10;

    internal const int MemoryRecoveryPercent = 95;

    private const int SettlingReadings = 5;

    public bool IsShort => IsDiskShort || IsProcessShort || IsMemoryShort;

    public ResourceLevel Next(ResourceReading reading, ResourceThresholds thresholds) => new(
        IsDiskLow(IsDiskShort, thresholds.FreeDisk(reading), thresholds.MinFreeDisk),
        IsHigh(IsProcessShort, reading.ProcessMemory, thresholds.ProcessMemory(reading)),
        IsAnyHigh(IsMemoryShort, reading.Memories));

    internal static bool ExceedsMemory(ResourceReading reading, ResourceThresholds thresholds) =>
        default(ResourceLevel).Next(reading, thresholds) is { IsProcessShort: true } or { IsMemoryShort: true };

    /// <summary>
    /// Ends a memory shortage once the use has stayed within the limits for a while. Otherwise a process whose usual
    /// size is just below its limit would defer mail forever after one peak.
    /// </summary>
    internal ResourceLevel Settled(long readingsWithinLimits) =>
        readingsWithinLimits >= SettlingReadings ? new(IsDiskShort, false, false) : this;

    private static bool IsDiskLow(bool wasLow, long? free, long wanted) =>
        free < wanted || (wasLow && free - wanted < wanted / MarginOfDisk);

    private static bool IsHigh(bool wasHigh, long? used, long? allowed) =>
        used > (wasHigh && allowed is { } octets ? ResourceThresholds.Share(octets, MemoryRecoveryPercent) : allowed);

    private static bool IsAnyHigh(bool wasHigh, ImmutableArray<MemoryUse> memories)
    {
        foreach (var memory in memories)
        {
            if (IsHigh(wasHigh, memory.Used, ResourceThresholds.WholeMemory(memory)))
            {
                return true;
            }
        }

        return false;
    }
}
