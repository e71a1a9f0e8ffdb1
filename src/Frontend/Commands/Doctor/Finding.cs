namespace MailCluster.Frontend.Commands.Doctor;

internal enum FindingStatus
{
    Ok,

    /// <summary>The check did not run; the fix says how to run it.</summary>
    Skipped,

    /// <summary>Mail flows, but something should be corrected.</summary>
    Warning,

    /// <summary>The node cannot start, or mail is refused or not delivered.</summary>
    Error,
}

/// <param name="Subject">What was checked, such as a file, a listener or a DNS name.</param>
/// <param name="Fix">What the operator should do; null only when the status is Ok.</param>
internal sealed record Finding(FindingStatus Status, string Subject, string Message, string? Fix)
{
    public static Finding Ok(string subject, string message) => new(FindingStatus.Ok, subject, message, null);

    public static Finding Skipped(string subject, string message, string fix) =>
        new(FindingStatus.Skipped, subject, message, fix);

    public static Finding Warning(string subject, string message, string fix) =>
        new(FindingStatus.Warning, subject, message, fix);

    public static Finding Error(string subject, string message, string fix) =>
        new(FindingStatus.Error, subject, message, fix);
}
