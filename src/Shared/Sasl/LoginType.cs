namespace MailCluster.Shared.Sasl;

/// <summary>
/// Which POP3 or IMAP login methods are allowed without TLS. The names are those of Microsoft Exchange.
/// </summary>
public enum LoginType
{
    /// <summary>All login methods are allowed, with or without TLS.</summary>
    PlainTextLogin,

    /// <summary>
    /// Only mechanisms that do not send the password are allowed without TLS. USER, PASS, AUTH PLAIN and AUTH LOGIN
    /// need TLS.
    /// </summary>
    PlainTextAuthentication,

    /// <summary>Every login requires TLS.</summary>
    SecureLogin,
}
