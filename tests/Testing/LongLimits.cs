namespace MailCluster.Testing;

/// <summary>
/// The time limits whose defaults can pass on a busy machine, with the longest values that the program accepts. Test
/// nodes get these values. A test whose subject is such a limit sets it.
/// </summary>
public static class LongLimits
{
    /// <summary>The key is "Timeout" in each of these sections. It is set only if the node has the section.</summary>
    public static IReadOnlyDictionary<string, string> Timeouts { get; } = new Dictionary<string, string>
    {
        ["Directories"] = "00:01:00",
        ["SingleSignOn"] = "00:01:00",
        ["Smtp:DnsLists"] = "00:00:30",
        ["Store:Objects"] = "00:02:00",
        ["Webhooks"] = "00:01:00",
    };
}
