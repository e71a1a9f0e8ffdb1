namespace MailCluster.Shared.Smtp.Grammar;

/// <summary>
/// The enabled extensions, which determine the parameters that MAIL and RCPT accept (RFC 5321 §4.1.1.11).
/// </summary>
[Flags]
public enum EsmtpExtensions
{
    /// <summary>No extension is enabled, as after HELO.</summary>
    None = 0,

    /// <summary>SIZE, 8BITMIME, BINARYMIME and SMTPUTF8, which are always offered after EHLO.</summary>
    Always = 1,

    /// <summary>The AUTH= parameter of MAIL (RFC 4954 §5).</summary>
    Auth = 2,

    /// <summary>DSN: RET= and ENVID= of MAIL, NOTIFY= and ORCPT= of RCPT (RFC 3461 §4).</summary>
    Reports = 4,

    /// <summary>The REQUIRETLS parameter of MAIL (RFC 8689 §2).</summary>
    RequireTls = 8,
}
