using System.Globalization;

namespace MailCluster.LoadTest.Measuring;

/// <summary>
/// Measures a server that has no /metrics through its Linux control group, version 1 (cpuacct) or 2. The CPU time
/// includes processes that have exited.
/// </summary>
internal sealed class ProcessGroup
{
    private const string Mounts = "/proc/mounts";

    /// <summary>
    /// Memory is sampled only on every fifth read, because the kernel must walk all pages of a process.
    /// </summary>
    private const int ReadsForMemory = 5;

    private readonly string _folder;
    private readonly bool _isVersion1;
    private int _reads;
    private long _memory;

    private ProcessGroup(string folder, bool isVersion1)
    {
        _folder = folder;
        _isVersion1 = isVersion1;
    }

    /// <param name="name">The path below the cgroup root, such as "mail" or "system.slice/postfix.service".</param>
    public static ProcessGroup Find(string name)
    {
        var mounts = File.Exists(Mounts)
            ? File.ReadLines(Mounts).Select(line => line.Split(' ')).Where(words => words.Length > 3).ToArray() : [];
        var places = mounts
            .Where(words => words[2] == "cgroup" && words[3].Split(',').Contains("cpuacct"))
            .Select(words => new ProcessGroup(Path.Combine(words[1], name.Trim('/')), true))
            .Concat(mounts.Where(words => words[2] == "cgroup2")
                .Select(words => new ProcessGroup(Path.Combine(words[1], name.Trim('/')), false)));
        return name.Trim('/').Length == 0 || name.Split('/').Contains("..")
            ? throw new LoadFaultException($"--cgroup: \"{name}\" is not a valid control group name.")
            : places.FirstOrDefault(group => !double.IsNaN(group.Cpu())) ?? throw new LoadFaultException(
                $"--cgroup: no control group {name} with CPU accounting exists on this host. Start the server in that group (benchmarks/load/cgrun.sh {name} 0 COMMAND), or leave the option out.");
    }

    /// <summary>Returns the group's total CPU time in seconds, or NaN if the group does not exist.</summary>
    public double Cpu()
    {
        try
        {
            if (_isVersion1)
            {
                return long.Parse(
                    File.ReadAllText(Path.Combine(_folder, "cpuacct.usage")), CultureInfo.InvariantCulture) / 1e9;
            }

            var usage = File.ReadLines(Path.Combine(_folder, "cpu.stat"))
                .First(line => line.StartsWith("usage_usec ", StringComparison.Ordinal));
            return long.Parse(usage.AsSpan("usage_usec ".Length), CultureInfo.InvariantCulture) / 1e6;
        }
        catch (Exception exception) when (exception is IOException or InvalidOperationException or FormatException)
        {
            return double.NaN;
        }
    }

    /// <summary>
    /// Returns resident memory in bytes, counting shared pages once. The value may be some seconds old.
    /// </summary>
    public long Memory()
    {
        if (_reads++ % ReadsForMemory == 0)
        {
            try
            {
                _memory = File.ReadLines(Path.Combine(_folder, "cgroup.procs")).Sum(MemoryOf);
            }
            catch (IOException)
            {
                _memory = 0;
            }
        }

        return _memory;
    }

    private static long MemoryOf(string process)
    {
        try
        {
            var line = File.ReadLines($"/proc/{process}/smaps_rollup")
                .First(line => line.StartsWith("Pss:", StringComparison.Ordinal));
            var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            return long.Parse(words[1], CultureInfo.InvariantCulture) * 1024;
        }
        catch (Exception exception) when (
            exception is IOException or UnauthorizedAccessException or InvalidOperationException)
        {
            return 0; // the process has exited, or we lack permission to inspect it
        }
    }
}
