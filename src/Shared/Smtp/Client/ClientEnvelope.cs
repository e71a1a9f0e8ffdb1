using System.Collections.Immutable;

namespace MailCluster.Shared.Smtp.Client;

/// <param name="Address">The address in SMTP syntax, quoted where necessary.</param>
/// <param name="OriginalRecipient">The decoded ORCPT value, as in <see cref="ReportWishes"/>.</param>
public readonly record struct ClientRecipient(string Address, NotifyOn Notify, string? OriginalRecipient);

/// <summary>
/// The envelope of an outbound message. Parameters that the remote server does not support are omitted.
/// </summary>
/// <param name="Sender">The address in SMTP syntax; empty for the null reverse-path.</param>
/// <param name="Octets">The message size for SIZE=, before dot-stuffing (RFC 1870 §5).</param>
/// <param name="RequiresTls">
/// Whether to send REQUIRETLS (RFC 8689 §2). The caller must check that the server supports it.
/// </param>
public sealed record ClientEnvelope(
    string Sender,
    ImmutableArray<ClientRecipient> Recipients,
    long Octets,
    SmtpBodyKind Kind,
    bool IsSmtpUtf8,
    bool RequiresTls,
    ReturnedPart Return,
    string? EnvelopeId);
