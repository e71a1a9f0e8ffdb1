using MailCluster.Shared.Tracing;

namespace MailCluster.Shared.Diagnosis.MessageTrace;

/// <summary>
/// Records a forwarded copy in one event. Its recipient is the address that the sender wrote to, and its reason begins
/// with the forwarding target. A search finds the event by either address, and the stored format stays the same.
/// </summary>
internal static class TraceForwarding
{
    private const string Prefix = "forwarded to <";
    private const string Separator = ">: ";

    public static string Reason(string target, string reason) => $"{Prefix}{target}{Separator}{reason}";

    public static bool IsForward(string? reason) => reason?.StartsWith(Prefix, StringComparison.Ordinal) == true;

    /// <summary>Returns the forwarding target, or an empty string for any other event.</summary>
    public static string TargetOf(in TraceEvent what) =>
        what.Reason.StartsWith(Prefix, StringComparison.Ordinal)
        && what.Reason.IndexOf(Separator, StringComparison.Ordinal) is > 0 and var end
            ? what.Reason[Prefix.Length..end] : "";

    public static string WithoutTarget(string reason) =>
        reason.StartsWith(Prefix, StringComparison.Ordinal)
        && reason.IndexOf(Separator, StringComparison.Ordinal) is > 0 and var end
            ? reason[(end + Separator.Length)..] : reason;
}
