using System.Buffers;
using MailCluster.Shared.Smtp.Client;

namespace MailCluster.Remote.Smtp;

/// <summary>Recognizes a 5yz reply that rejects our plaintext connection and says nothing about the message.</summary>
internal static class TlsRefusal
{
    /// <summary>
    /// Words that identify such a reply. Many servers use a generic code, as in Exim's "550 TLS required".
    /// </summary>
    private static readonly SearchValues<string> Words = SearchValues.Create(
        ["TLS", "SSL", "encrypt", "secure connection", "plaintext", "plain text", "cleartext", "clear text"],
        StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// True if the next attempt may succeed with TLS: our handshake failed, or the server demands STARTTLS without
    /// offering it. The codes are those of RFC 3207 §4 (530), RFC 4954 §6 (538) and RFC 5248 §2.4 (523).
    /// </summary>
    public static bool IsTemporary(RemoteConnection connection, in HostReply reply) => connection.IsDowngraded
        ? reply.Code is 523 or 530 or 538 || reply.Status is "5.7.0" or "5.7.10" or "5.7.11"
            || (!IsAboutRecipient(reply) && reply.Text.AsSpan().ContainsAny(Words))
        : connection is { IsEncrypted: false, Key.Tls: TlsDemand.Opportunistic } && reply.Code == 530
            && reply.Text.Contains("STARTTLS", StringComparison.OrdinalIgnoreCase);

    /// <summary>Such a reply often repeats the address, which may contain one of the words.</summary>
    private static bool IsAboutRecipient(in HostReply reply) => reply.Status is ['5', '.', '1' or '2', '.', ..];
}
