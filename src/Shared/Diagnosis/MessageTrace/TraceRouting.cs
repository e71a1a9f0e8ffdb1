namespace MailCluster.Shared.Diagnosis.MessageTrace;

/// <summary>
/// Marks the events of a copy that follows the MX of a hosted domain. The tenant that has the domain here does not get
/// that copy, and so must not see its events.
/// </summary>
internal static class TraceRouting
{
    private const string Prefix = "the hosted domain follows its MX: ";

    public static string Reason(string reason) => Prefix + reason;

    public static bool FollowsMx(string? reason) => reason?.StartsWith(Prefix, StringComparison.Ordinal) == true;
}
