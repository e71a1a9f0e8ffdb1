using MailCluster.Actors.Outbound;
using MailCluster.Shared.Smtp;

namespace MailCluster.Remote;

/// <summary>The EHLO extensions of a remote server that affect how a message is sent.</summary>
public readonly record struct PeerAbilities(
    bool TakesEightBit, bool TakesBinary, bool TakesSmtpUtf8, bool TakesReportWishes, bool TakesRequireTls,
    long? OctetsMax);

/// <summary>The properties that exempt a message from TLS requirements (RFC 8689).</summary>
/// <param name="IsReport">
/// It arrived with the null sender (§5). The transfer cannot tell: forwarding also empties a sender without a domain.
/// </param>
/// <param name="IsTlsOptional">Its header says "TLS-Required: No" (§4.2.2).</param>
public readonly record struct TlsExemptions(bool IsReport, bool IsTlsOptional);

/// <summary>A sequence of bytes that supports repeated reads at any offset.</summary>
public interface IOctets
{
    long Length { get; }

    /// <summary>
    /// Fills the buffer unless the data ends first. Returns the number of bytes read, or 0 past the end.
    /// </summary>
    ValueTask<int> ReadAsync(long offset, Memory<byte> destination, CancellationToken cancellationToken);
}

/// <summary>A message prepared for one remote server.</summary>
public abstract record OutgoingText
{
    private OutgoingText()
    {
    }

    /// <param name="Kind">The BODY= type of the prepared message, which the server always supports.</param>
    /// <param name="NeedsSmtpUtf8">The message's header contains UTF-8.</param>
    public sealed record Ready(IOctets Octets, SmtpBodyKind Kind, bool NeedsSmtpUtf8) : OutgoingText
    {
        /// <summary>Says whether the message has got an ARC seal. Null if none was requested.</summary>
        internal string? Note { get; init; }
    }

    /// <summary>
    /// The message cannot be converted for the server (5.6.3, 5.6.7) or is in a forwarding loop (5.4.6).
    /// </summary>
    public sealed record Unsuitable(RemoteReply Why) : OutgoingText;
}

/// <summary>
/// Prepares stored messages for sending. It removes our Return-Path (RFC 5321 §4.4), converts the message if the server
/// lacks a required extension, and signs it.
/// </summary>
public interface IOutgoingMail
{
    /// <summary>Caches the signing keys of the sender's domain.</summary>
    Task PrefetchAsync(string sender) => Task.CompletedTask;

    ValueTask<OutgoingText> PrepareAsync(
        Transfer transfer, PeerAbilities abilities, CancellationToken cancellationToken);

    /// <summary>
    /// Reads the stored header. It is called only after delivery with all TLS requirements has failed.
    /// </summary>
    ValueTask<TlsExemptions> ReadExemptionsAsync(Transfer transfer, CancellationToken cancellationToken);
}
