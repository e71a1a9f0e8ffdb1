using System.Globalization;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Measuring;

/// <summary>Samples the servers' CPU time and memory, from control groups if given, or else from /metrics.</summary>
internal sealed class ServerWatch : IDisposable
{
    /// <summary>The servers count as idle when they use less than this share of a core.</summary>
    private const double IdleCpuMax = 0.03;

    /// <summary>The number of consecutive seconds for which the servers must be idle.</summary>
    private const int IdleSeconds = 2;

    private readonly List<AdminApi> _nodes = [];
    private readonly List<ProcessGroup> _groups = [];
    private readonly double[] _cpuBefore;
    private long _before;
    private bool _isKnown;
    private double _cpu;

    public ServerWatch(IEnumerable<Target> targets, IReadOnlyList<string> groups)
    {
        _groups.AddRange(groups.Select(ProcessGroup.Find));
        if (_groups.Count == 0)
        {
            _nodes.AddRange(targets.Select(target => target.Admin).OfType<Uri>().Distinct()
                .Select(admin => new AdminApi(admin, null)));
        }

        _cpuBefore = new double[_groups.Count + _nodes.Count];
        Array.Fill(_cpuBefore, double.NaN);
    }

    /// <summary>The CPU seconds used between the first and last sample; NaN if no server reported any.</summary>
    public double CpuSeconds => _isKnown ? _cpu : double.NaN;

    /// <summary>Returns the cores used since the previous call (NaN if unknown) and resident memory in bytes.</summary>
    public async Task<(double Cores, long Memory)> ReadAsync(TimeProvider time, CancellationToken cancellationToken)
    {
        var now = time.GetTimestamp();
        var elapsed = time.GetElapsedTime(_before, now).TotalSeconds;
        _before = now;
        var cores = double.NaN;
        long memory = 0;
        for (var index = 0; index < _cpuBefore.Length; index++)
        {
            double cpu;
            if (index < _groups.Count)
            {
                cpu = _groups[index].Cpu();
                memory += _groups[index].Memory();
            }
            else
            {
                var text = await _nodes[index - _groups.Count].MetricsAsync(cancellationToken) ?? "";
                cpu = Find(text, "process_cpu_seconds_total");
                var resident = Find(text, "process_resident_memory_bytes");
                memory += double.IsNaN(resident) ? 0 : (long)resident;
            }

            var used = cpu - _cpuBefore[index];
            _cpuBefore[index] = cpu;
            if (used >= 0) // the counter of a restarted node starts again at 0
            {
                cores = (double.IsNaN(cores) ? 0 : cores) + (used / elapsed);
                _cpu += used;
                _isKnown = true;
            }
        }

        return (cores, memory);
    }

    /// <summary>
    /// Waits until the servers are idle, if control groups are used. A server may still be delivering queued mail, and
    /// that work is part of the run's cost.
    /// </summary>
    public async Task WaitUntilIdleAsync(TimeProvider time, TimeSpan longest, CancellationToken cancellationToken)
    {
        if (_groups.Count == 0)
        {
            return;
        }

        cancellationToken.ThrowIfCancellationRequested();
        var begun = time.GetTimestamp();
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1), time);
        await ReadAsync(time, cancellationToken);
        for (var idleSeconds = 0; idleSeconds < IdleSeconds && time.GetElapsedTime(begun) < longest;)
        {
            await timer.WaitForNextTickAsync(cancellationToken);
            idleSeconds = (await ReadAsync(time, cancellationToken)).Cores < IdleCpuMax ? idleSeconds + 1 : 0;
        }
    }

    public void Dispose()
    {
        foreach (var node in _nodes)
        {
            node.Dispose();
        }
    }

    /// <summary>Returns the first value of a metric, or NaN if the metric is missing.</summary>
    internal static double Find(string text, string name)
    {
        foreach (var line in text.AsSpan().EnumerateLines())
        {
            if (line.StartsWith(name, StringComparison.Ordinal) && line.Length > name.Length
                && line[name.Length] is ' ' or '{'
                && double.TryParse(line[(line.LastIndexOf(' ') + 1)..], CultureInfo.InvariantCulture, out var value))
            {
                return value;
            }
        }

        return double.NaN;
    }
}
