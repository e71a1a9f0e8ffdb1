using System.Collections.Immutable;
using System.Text;

namespace MailCluster.Frontend.Observability;

/// <summary>
/// One directory of the memory controller: cgroup v1 (Documentation/admin-guide/cgroup-v1/memory.rst) or v2
/// (cgroup-v2.rst).
/// </summary>
internal sealed class ControlGroup
{
    private static readonly Layout First = new(
        "memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file", "total_active_file");

    private static readonly Layout Second = new("memory.max", "memory.current", "inactive_file", "active_file");

    private readonly FigureFile _limit;
    private readonly FigureFile _used;
    private readonly FigureFile _statistics;
    private readonly byte[] _inactive;
    private readonly byte[] _active;

    private ControlGroup(string directory, Layout layout)
    {
        _limit = new(Path.Combine(directory, layout.Limit));
        _used = new(Path.Combine(directory, layout.Used));
        _statistics = new(Path.Combine(directory, "memory.stat"));
        _inactive = Encoding.ASCII.GetBytes(layout.Inactive);
        _active = Encoding.ASCII.GetBytes(layout.Active);
    }

    /// <param name="Inactive">
    /// With <paramref name="Active"/>, the keys of the page cache in memory.stat. The kernel can reclaim the cache. If
    /// it counted as used, just reading a large store would look like a memory shortage.
    /// </param>
    private sealed record Layout(string Limit, string Used, string Inactive, string Active);

    /// <summary>
    /// Returns the control group of this process and its visible ancestors. Empty if the process has no group.
    /// </summary>
    /// <exception cref="IOException">/proc/self/cgroup or /proc/self/mountinfo cannot be read.</exception>
    public static ImmutableArray<ControlGroup> Find(string root)
    {
        var paths = ControlGroupPaths.Find(root, "memory");
        var layout = paths.IsVersion1 ? First : Second;
        return [.. paths.Directories.Select(directory => new ControlGroup(directory, layout))];
    }

    /// <summary>Returns null if this group has no limit. The root group of v2 has no limit file.</summary>
    public long? ReadLimit() => _limit.Exists ? _limit.Read().Number() : null;

    /// <summary>Returns the bytes in use, excluding the page cache.</summary>
    /// <exception cref="IOException">The group no longer exists, or its files are malformed.</exception>
    public long ReadUsed()
    {
        var used = _used.Read().Number() ?? throw new IOException("the control group's memory usage is not a number");
        _statistics.Read();
        return Math.Max(used - _statistics.Number(_inactive) - _statistics.Number(_active), 0);
    }
}
