namespace MailCluster.Shared.Smtp;

/// <summary>
/// The NOTIFY= parameter of RCPT (RFC 3461 §4.1). None means that it was absent, which implies FAILURE and optionally
/// DELAY.
/// </summary>
[Flags]
public enum NotifyOn
{
    None = 0,

    /// <summary>No DSN is wanted. This value cannot be combined with the others.</summary>
    Never = 1,
    Success = 2,
    Failure = 4,
    Delay = 8,
}

/// <summary>
/// The RET= parameter of MAIL (RFC 3461 §4.3), which selects how much of the message a bounce includes.
/// </summary>
public enum ReturnedPart
{
    Unsaid,
    Full,
    Headers,
}

/// <summary>The DSN options that the sender requested for one recipient (RFC 3461 §4).</summary>
/// <param name="OriginalRecipient">
/// The decoded ORCPT= value, such as "rfc822;alice@example.test"; null if it was not given.
/// </param>
/// <param name="EnvelopeId">The decoded ENVID= value; null if it was not given.</param>
public sealed record ReportWishes(
    NotifyOn Notify = NotifyOn.None,
    string? OriginalRecipient = null,
    ReturnedPart Return = ReturnedPart.Unsaid,
    string? EnvelopeId = null)
{
    /// <summary>The defaults, for a client that sent no DSN parameters.</summary>
    public static readonly ReportWishes None = new();

    public bool WantsFailure => Notify == NotifyOn.None || (Notify & NotifyOn.Failure) != 0;

    public bool WantsDelay => Notify == NotifyOn.None || (Notify & NotifyOn.Delay) != 0;

    public bool WantsSuccess => (Notify & NotifyOn.Success) != 0;
}
