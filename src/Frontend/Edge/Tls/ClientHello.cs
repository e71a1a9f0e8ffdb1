using System.Buffers;
using System.IO.Pipelines;
using System.Text;

namespace MailCluster.Frontend.Edge.Tls;

/// <summary>
/// Reads the parts of a ClientHello that .NET does not show a server: the ALPN list, and the keys that the client can
/// verify.
/// </summary>
internal static class ClientHello
{
    public const int RecordHeaderBytes = 5;

    private const byte HandshakeRecord = 22;
    private const int RecordBytesMax = 1 << 14;
    private const int ServerNameExtension = 0;
    private const int GroupsExtension = 10;
    private const int SignaturesExtension = 13;
    private const int AlpnExtension = 16;
    private const int VersionsExtension = 43;

    /// <summary>Waits for the first record and returns it. The input stays unread.</summary>
    public static async ValueTask<byte[]> PeekAsync(PipeReader input, CancellationToken cancellationToken)
    {
        for (var needed = RecordHeaderBytes; ;)
        {
            var result = await input.ReadAsync(cancellationToken).ConfigureAwait(false);
            var buffer = result.Buffer;
            if (result.IsCanceled)
            {
                input.AdvanceTo(buffer.Start);
                throw new OperationCanceledException("The pending read was cancelled.");
            }

            if (buffer.Length >= RecordHeaderBytes)
            {
                needed = RecordSize(buffer.Slice(0, RecordHeaderBytes).ToArray());
            }

            if (buffer.Length >= needed || result.IsCompleted)
            {
                var record = buffer.Slice(0, Math.Min(needed, buffer.Length)).ToArray();
                input.AdvanceTo(buffer.Start);
                return record;
            }

            input.AdvanceTo(buffer.Start, buffer.End);
        }
    }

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
        var extensions = ExtensionsOf(record, out _);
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

    /// <summary>Returns the types of key with which a handshake with this client can succeed.</summary>
    public static ServerKeys UsableKeys(ReadOnlySpan<byte> record)
    {
        var extensions = ExtensionsOf(record, out var suites);
        ReadOnlySpan<byte> signatures = default;
        var (curves, isTls13) = (ServerKeys.All, false);
        while (extensions.Length >= 4)
        {
            var type = (extensions[0] << 8) | extensions[1];
            extensions = extensions[2..];
            var data = Take(ref extensions, 2);
            var list = Take(ref data, type == VersionsExtension ? 1 : 2);
            if (type == SignaturesExtension)
            {
                signatures = list;
            }
            else if (type == GroupsExtension)
            {
                curves = ServerKeys.Rsa | KeysOf(list, static group => group switch
                {
                    23 => ServerKeys.P256, 24 => ServerKeys.P384, 25 => ServerKeys.P521, _ => ServerKeys.None,
                });
            }
            else if (type == VersionsExtension)
            {
                isTls13 = KeysOf(list, static version => version == 0x0304 ? ServerKeys.All : ServerKeys.None) != 0;
            }
        }

        // In TLS 1.2, the cipher suite and the list of curves restrict the key too (RFC 8422 §5.1, §5.3).
        return isTls13 ? KeysOf(signatures, Tls13Signature)
            : KeysOf(suites, Tls12Suite) & curves
                & (signatures.IsEmpty ? ServerKeys.All : KeysOf(signatures, Tls12Signature));
    }

    /// <summary>RFC 8446 §4.2.3: a scheme fixes the curve, and RSA must use PSS.</summary>
    private static ServerKeys Tls13Signature(int scheme) => scheme switch
    {
        0x0403 => ServerKeys.P256,
        0x0503 => ServerKeys.P384,
        0x0603 => ServerKeys.P521,
        0x0804 or 0x0805 or 0x0806 => ServerKeys.Rsa,
        _ => ServerKeys.None,
    };

    private static ServerKeys Tls12Signature(int scheme) => scheme switch
    {
        0x0403 or 0x0503 or 0x0603 => ServerKeys.Ecdsa,
        0x0401 or 0x0501 or 0x0601 or 0x0804 or 0x0805 or 0x0806 => ServerKeys.Rsa,
        _ => ServerKeys.None,
    };

    /// <summary>The suites that the listeners offer: ECDHE with AES and SHA-2 (RFC 5289 §3).</summary>
    private static ServerKeys Tls12Suite(int suite) => suite switch
    {
        0xC023 or 0xC024 or 0xC02B or 0xC02C => ServerKeys.Ecdsa,
        0xC027 or 0xC028 or 0xC02F or 0xC030 => ServerKeys.Rsa,
        _ => ServerKeys.None,
    };

    private static ServerKeys KeysOf(ReadOnlySpan<byte> codes, Func<int, ServerKeys> keysOfCode)
    {
        var keys = ServerKeys.None;
        for (; codes.Length >= 2; codes = codes[2..])
        {
            keys |= keysOfCode((codes[0] << 8) | codes[1]);
        }

        return keys;
    }

    /// <summary>Both results are empty if the record is not a ClientHello.</summary>
    private static ReadOnlySpan<byte> ExtensionsOf(ReadOnlySpan<byte> record, out ReadOnlySpan<byte> suites)
    {
        // The type of the message is followed by its length, the version and 32 random bytes.
        const int FixedBytes = RecordHeaderBytes + 1 + 3 + 2 + 32;
        var rest = record.Length < FixedBytes || record[RecordHeaderBytes] != 1 ? default : record[FixedBytes..];

        // The session id comes before the cipher suites, and the compression methods after them.
        _ = Take(ref rest, 1);
        suites = Take(ref rest, 2);
        _ = Take(ref rest, 1);
        return Take(ref rest, 2);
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
