namespace MailCluster.Shared.Smtp;

/// <summary>
/// A reverse-path or forward-path (RFC 5321 §4.1.2), without its source route and with its local part unquoted.
/// </summary>
/// <param name="LocalPart">Empty in the null reverse-path, and in a sender such as &lt;""@example.test&gt;.</param>
/// <param name="Domain">
/// Null in the null reverse-path, in "RCPT TO:&lt;postmaster&gt;" (RFC 5321 §4.5.1) and in a sender that gives only a
/// name.
/// </param>
public sealed record SmtpPath(string LocalPart, string? Domain)
{
    /// <summary>MAIL FROM:&lt;&gt; (RFC 5321 §4.5.5).</summary>
    public static readonly SmtpPath Null = new(string.Empty, null);

    public bool IsNull => LocalPart.Length == 0 && Domain is null;

    /// <summary>Whether the address has non-ASCII characters, which require SMTPUTF8 (RFC 6531 §3.3).</summary>
    public bool NeedsUtf8 =>
        !System.Text.Ascii.IsValid(LocalPart) || (Domain is not null && !System.Text.Ascii.IsValid(Domain));
}
