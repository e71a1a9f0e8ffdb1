namespace MailCluster.Shared.Smtp;

/// <summary>
/// The purpose of an SMTP listener (OXSMTP-EV-03). It determines the default timeouts and whether AUTH is required.
/// </summary>
public enum SmtpRole
{
    /// <summary>Receives mail from the internet for local users (RFC 5321 §2.3.10).</summary>
    Gateway,

    /// <summary>Receives mail from the operator's own servers.</summary>
    Relay,

    /// <summary>Receives mail from local users, who must authenticate before MAIL (RFC 6409 §4.3).</summary>
    Submission,
}
