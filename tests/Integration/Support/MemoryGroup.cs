namespace MailCluster.Integration.Support;

/// <summary>A control group of the memory controller for one node, cgroup v1 or v2. Needs root.</summary>
internal sealed class MemoryGroup : IDisposable
{
    private readonly string _folder;
    private readonly bool _isFirst;

    private MemoryGroup(string folder, bool isFirst) => (_folder, _isFirst) = (folder, isFirst);

    /// <summary>The command prefix that starts a node inside the group, so that all its memory is counted.</summary>
    public string[] Wrapper => ["sh", "-c", "echo $$ > \"$0\" && exec \"$@\"", Path.Combine(_folder, "cgroup.procs")];

    /// <summary>Returns null and the reason if no group can be created, as in most containers, even as root.</summary>
    public static MemoryGroup? TryMake(long limit, out string problem)
    {
        bool isFirst = Directory.Exists("/sys/fs/cgroup/memory");
        string folder = Path.Combine(
            isFirst ? "/sys/fs/cgroup/memory" : "/sys/fs/cgroup", $"mailcluster-{Environment.ProcessId}");
        MemoryGroup group = new(folder, isFirst);
        try
        {
            Directory.CreateDirectory(folder);
            group.Limit(limit);
            problem = "";
            return group;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            group.Dispose();
            problem = exception.Message;
            return null;
        }
    }

    public void Limit(long octets) =>
        File.WriteAllText(Path.Combine(_folder, _isFirst ? "memory.limit_in_bytes" : "memory.max"), $"{octets}");

    public void Dispose() => Tool.Try("rmdir", null, _folder);
}
