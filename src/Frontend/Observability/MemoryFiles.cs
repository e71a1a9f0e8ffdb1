using System.Collections.Immutable;
using MailCluster.Shared.Limits;

namespace MailCluster.Frontend.Observability;

/// <summary>Reads the memory usage of the process, its control groups and the machine from /proc and /sys.</summary>
internal sealed class MemoryFiles
{
    private readonly FigureFile _status;
    private readonly FigureFile _machine;
    private readonly ImmutableArray<ControlGroup> _groups;

    /// <param name="root">The directory that contains proc and sys. Tests pass their own.</param>
    /// <exception cref="IOException">The files in /proc cannot be read.</exception>
    public MemoryFiles(string root = "/")
    {
        _status = new(Path.Combine(root, "proc/self/status"));
        _machine = new(Path.Combine(root, "proc/meminfo"));
        _groups = ControlGroup.Find(root);
    }

    /// <summary>Returns the resident set size of this process, in bytes.</summary>
    public long ReadProcess() => _status.Read().Number("VmRSS:"u8) * 1024;

    /// <summary>
    /// Returns the usage and limit of each control group that has a limit, innermost first, and then of the machine.
    /// </summary>
    public ImmutableArray<MemoryUse> ReadBounds()
    {
        var total = _machine.Read().Number("MemTotal:"u8) * 1024;
        var bounds = ImmutableArray.CreateBuilder<MemoryUse>(_groups.Length + 1);
        foreach (var group in _groups)
        {
            // A limit above the machine's memory has no effect. cgroup v1 writes "no limit" as nearly 2^63.
            if (group.ReadLimit() is { } limit && limit < total)
            {
                bounds.Add(new(group.ReadUsed(), limit));
            }
        }

        bounds.Add(new(total - (_machine.Number("MemAvailable:"u8) * 1024), total));
        return bounds.DrainToImmutable();
    }
}
