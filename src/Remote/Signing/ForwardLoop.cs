using System.Collections.Immutable;
using System.Text;
using MailCluster.Actors.Outbound;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.Signing;

/// <summary>
/// Two addresses that forward to each other would send a message around until it has too many Received: fields. So a
/// forwarded copy says in Delivered-To: (RFC 9228) by which address it went on, and does not go on by it again.
/// </summary>
internal static class ForwardLoop
{
    public static readonly OutgoingText.Unsuitable Found = new(
        new RemoteReply(0, "5.4.6", "Mail forwarding loop: this address has already forwarded the message"));

    /// <summary>The addresses that a message has been to, as they compare.</summary>
    public static ImmutableArray<string> Read(MessageHeader header)
    {
        var addresses = ImmutableArray.CreateBuilder<string>();
        for (var i = 0; i < header.Count; i++)
        {
            if (header.Is(i, "Delivered-To"u8))
            {
                // Some write it in angle brackets.
                var value = Encoding.UTF8.GetString(header.ValueOf(i)).Trim();
                addresses.Add(DomainName.FoldAddress(value is ['<', .., '>'] ? value[1..^1] : value));
            }
        }

        return addresses.DrainToImmutable();
    }

    /// <summary>The field with its CRLF, to be put before the copy.</summary>
    /// <param name="forwardedBy">
    /// As in <see cref="Transfer.ForwardedBy"/>. Nothing is written for a name in UTF-8, which not every host takes,
    /// nor for the domain alone, which rows of earlier versions have.
    /// </param>
    public static byte[] Field(string forwardedBy) =>
        forwardedBy.Contains('@', StringComparison.Ordinal)
            && DomainName.FoldAddress(forwardedBy) is var address && System.Text.Ascii.IsValid(address)
            ? Encoding.ASCII.GetBytes($"Delivered-To: {address}\r\n") : [];
}
