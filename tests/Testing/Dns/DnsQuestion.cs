using System.Buffers.Binary;
using System.Text;

namespace MailCluster.Testing.Dns;

/// <summary>A parsed DNS query (RFC 1035 §4.1).</summary>
/// <param name="Name">The name in lower case, without the trailing dot.</param>
/// <param name="End">The offset at which the question section ends.</param>
/// <param name="WantsAuthentic">
/// Whether the query sets AD or DO. Otherwise the answer must not set the AD bit (RFC 6840 §5.8).
/// </param>
/// <param name="UdpSize">
/// The largest UDP answer that the client accepts: 512 bytes, or its EDNS size (RFC 6891 §6.2.3).
/// </param>
internal readonly record struct DnsQuestion(string Name, DnsRecordType Type, int End, int UdpSize, bool HasEdns,
    bool WantsAuthentic)
{
    private const int HeaderLength = 12;

    /// <returns>False if the input is not a message with exactly one question.</returns>
    public static bool TryRead(ReadOnlySpan<byte> message, out DnsQuestion question)
    {
        question = default;
        if (message.Length < HeaderLength || BinaryPrimitives.ReadUInt16BigEndian(message[4..]) != 1)
        {
            return false;
        }

        var name = new StringBuilder();
        var at = HeaderLength;
        while (at < message.Length && message[at] is > 0 and < 64)
        {
            var label = message[(at + 1)..];
            if (label.Length < message[at])
            {
                return false;
            }

            name.Append(name.Length == 0 ? "" : ".").Append(Encoding.ASCII.GetString(label[..message[at]]));
            at += 1 + message[at];
        }

        if (at + 5 > message.Length)
        {
            return false;
        }

        var end = at + 5;
        // Only an OPT record can follow the question: root name, type, then the UDP size in the class field.
        var hasEdns = message.Length >= end + 11
            && BinaryPrimitives.ReadUInt16BigEndian(message[(end + 1)..]) == (int)DnsRecordType.Opt;
        var size = hasEdns ? Math.Max(512, (int)BinaryPrimitives.ReadUInt16BigEndian(message[(end + 3)..])) : 512;
        question = new DnsQuestion(name.ToString().ToLowerInvariant(),
            (DnsRecordType)BinaryPrimitives.ReadUInt16BigEndian(message[(at + 1)..]), end, size, hasEdns,
            (message[3] & 0x20) != 0 || (hasEdns && (message[end + 7] & 0x80) != 0));
        return true;
    }
}
