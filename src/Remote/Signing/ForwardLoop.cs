using System.Collections.Immutable;
using System.Text;
using MailCluster.Actors.Outbound;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.Signing;

/// <summary>
/// Detects forwarding loops. Two addresses that forward to each other would otherwise pass a message around until it
/// has too many Received fields. Each forwarded copy records the forwarding address in Delivered-To (RFC 9228), and the
/// same address does not forward it again.
/// </summary>
internal static class ForwardLoop
{
    public static readonly OutgoingText.Unsuitable Found = new(
        new RemoteReply(0, "5.4.6", "Mail forwarding loop: this address has already forwarded the message"));

    /// <summary>Returns the addresses in the Delivered-To fields, normalized for comparison.</summary>
    public static ImmutableArray<string> Read(MessageHeader header)
    {
        var addresses = ImmutableArray.CreateBuilder<string>();
        for (var i = 0; i < header.Count; i++)
        {
            if (header.Is(i, "Delivered-To"u8))
            {
                // Some servers put the address in angle brackets.
                var value = Encoding.UTF8.GetString(header.ValueOf(i)).Trim();
                addresses.Add(DomainName.FoldAddress(value is ['<', .., '>'] ? value[1..^1] : value));
            }
        }

        return addresses.DrainToImmutable();
    }

    /// <summary>Returns the Delivered-To field, with its CRLF, to prepend to a forwarded copy.</summary>
    /// <param name="forwardedBy">
    /// See <see cref="Transfer.ForwardedBy"/>. No field is written for a UTF-8 local part, which not every server
    /// accepts, or for a bare domain, which earlier versions stored in the queue.
    /// </param>
    public static byte[] Field(string forwardedBy) =>
        forwardedBy.Contains('@', StringComparison.Ordinal)
            && DomainName.FoldAddress(forwardedBy) is var address && System.Text.Ascii.IsValid(address)
            ? Encoding.ASCII.GetBytes($"Delivered-To: {address}\r\n") : [];
}
