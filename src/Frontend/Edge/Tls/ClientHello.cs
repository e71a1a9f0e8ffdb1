using System.Text;

namespace MailCluster.Frontend.Edge.Tls;

/// <summary>
/// Recognizes the ClientHello of a tls-alpn-01 validation. .NET does not show a server the ALPN list.
/// </summary>
internal static class ClientHello
{
    public const int RecordHeaderBytes = 5;

    private const byte HandshakeRecord = 22;
    private const int RecordBytesMax = 1 << 14;
    private const int ServerNameExtension = 0;
    private const int AlpnExtension = 16;

    /// <summary>Returns the size of the record with its header, or 0 if it is not a handshake record.</summary>
    public static int RecordSize(ReadOnlySpan<byte> header) =>
        header[0] == HandshakeRecord && ((header[3] << 8) | header[4]) is <= RecordBytesMax and var length
            ? RecordHeaderBytes + length
            : 0;

    /// <summary>
    /// Returns the SNI name if the record is a ClientHello (RFC 8446 §4.1.2) whose only ALPN protocol is "acme-tls/1"
    /// (RFC 8737 §3). Otherwise it returns null.
    /// </summary>
    public static string? ChallengedName(ReadOnlySpan<byte> record)
    {
        // The type of the message is followed by its length, the version and 32 random bytes.
        const int FixedBytes = RecordHeaderBytes + 1 + 3 + 2 + 32;
        if (record.Length < FixedBytes || record[RecordHeaderBytes] != 1)
        {
            return null;
        }

        // Skip the session id, the cipher suites and the compression methods.
        var rest = record[FixedBytes..];
        _ = Take(ref rest, 1);
        _ = Take(ref rest, 2);
        _ = Take(ref rest, 1);
        var extensions = Take(ref rest, 2);
        ReadOnlySpan<byte> name = default;
        var isChallenge = false;
        while (extensions.Length >= 4)
        {
            var type = (extensions[0] << 8) | extensions[1];
            extensions = extensions[2..];
            var data = Take(ref extensions, 2);
            var list = Take(ref data, 2);
            if (type == AlpnExtension)
            {
                isChallenge = Take(ref list, 1).SequenceEqual("acme-tls/1"u8) && list.IsEmpty;
            }
            else if (type == ServerNameExtension && list is [0, .. var entry])
            {
                name = Take(ref entry, 2);
            }
        }

        return isChallenge && !name.IsEmpty ? Encoding.ASCII.GetString(name) : null;
    }

    /// <summary>
    /// Takes a vector with a length prefix of 1 or 2 bytes. A truncated one is empty and ends the input.
    /// </summary>
    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> input, int prefix)
    {
        var length = input.Length < prefix ? int.MaxValue : prefix == 1 ? input[0] : (input[0] << 8) | input[1];
        if (length > input.Length - prefix)
        {
            input = default;
            return default;
        }

        var vector = input.Slice(prefix, length);
        input = input[(prefix + length)..];
        return vector;
    }
}
