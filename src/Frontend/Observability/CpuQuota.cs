using System.Globalization;

namespace MailCluster.Frontend.Observability;

/// <summary>
/// Reads how many cores this process may use. .NET rounds a quota up to whole cores, and reads it only at the start.
/// </summary>
internal static class CpuQuota
{
    /// <summary>Returns the lowest quota of the process's control groups, and at most the number of cores.</summary>
    /// <param name="root">The directory that contains proc and sys. Tests pass their own.</param>
    public static double ReadCores(int cores, string root = "/")
    {
        try
        {
            var groups = ControlGroupPaths.Find(root, "cpu");
            var quotas = groups.Directories.Select(directory => Read(directory, groups.IsVersion1));
            return quotas.OfType<double>().Append(cores).Min();
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return cores;
        }
    }

    /// <summary>
    /// Version 2 has "quota period" in one file, with "max" for no quota (cgroup-v2.rst). Version 1 has two files, and
    /// -1 for no quota (sched-bwc.rst).
    /// </summary>
    private static double? Read(string directory, bool isVersion1)
    {
        string[] names = isVersion1 ? ["cpu.cfs_quota_us", "cpu.cfs_period_us"] : ["cpu.max"];
        var files = names.Select(name => Path.Combine(directory, name)).Where(File.Exists);
        var numbers = files.SelectMany(static file => File.ReadAllText(file).Trim().Split(' ')).Select(Parse);
        return numbers.ToArray() is [> 0 and var quota, > 0 and var period] ? quota / period : null;
    }

    private static double Parse(string text) => double.TryParse(text, CultureInfo.InvariantCulture, out var value)
        ? value
        : 0;
}
