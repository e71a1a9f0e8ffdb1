using MailCluster.Actors.Outbound;
using MailCluster.Shared.Smtp;

namespace MailCluster.Remote;

/// <summary>What a host offers in its answer to EHLO, as far as a message cares.</summary>
public readonly record struct PeerAbilities(
    bool TakesEightBit, bool TakesBinary, bool TakesSmtpUtf8, bool TakesReportWishes, bool TakesRequireTls,
    long? OctetsMax);

/// <summary>What allows a message to leave with less TLS than was demanded (RFC 8689).</summary>
/// <param name="IsReport">
/// It arrived with the null sender (§5). The transfer cannot tell: forwarding also empties a sender without a domain.
/// </param>
/// <param name="IsTlsOptional">Its header says "TLS-Required: No" (§4.2.2).</param>
public readonly record struct TlsExemptions(bool IsReport, bool IsTlsOptional);

/// <summary>Octets that can be read more than once, from anywhere.</summary>
public interface IOctets
{
    long Length { get; }

    /// <summary>Fewer than there is room for only at the end; 0 beyond it.</summary>
    ValueTask<int> ReadAsync(long offset, Memory<byte> destination, CancellationToken cancellationToken);
}

/// <summary>A message as it leaves for one host.</summary>
public abstract record OutgoingText
{
    private OutgoingText()
    {
    }

    /// <param name="Kind">What BODY= says of it now: never more than the host takes.</param>
    /// <param name="NeedsSmtpUtf8">It has UTF-8 in its header.</param>
    public sealed record Ready(IOctets Octets, SmtpBodyKind Kind, bool NeedsSmtpUtf8) : OutgoingText;

    /// <summary>It cannot be made into what the host takes (5.6.3, 5.6.7), or goes round in a loop (5.4.6).</summary>
    public sealed record Unsuitable(RemoteReply Why) : OutgoingText;
}

/// <summary>
/// Makes stored messages ready: without our Return-Path: (RFC 5321 §4.4), converted where the host takes less than the
/// message has, signed.
/// </summary>
public interface IOutgoingMail
{
    ValueTask<OutgoingText> PrepareAsync(
        Transfer transfer, PeerAbilities abilities, CancellationToken cancellationToken);

    /// <summary>Reads the stored header. Called only after an attempt with all demands for TLS has failed.</summary>
    ValueTask<TlsExemptions> ReadExemptionsAsync(Transfer transfer, CancellationToken cancellationToken);
}
