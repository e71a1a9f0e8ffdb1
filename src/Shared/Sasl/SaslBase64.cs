using System.Buffers;
using System.Buffers.Text;

namespace MailCluster.Shared.Sasl;

/// <summary>
/// Decodes the base64 (RFC 4648 §4) in SMTP and POP3 AUTH. Padding is required. White space and other characters
/// outside the alphabet are rejected, as RFC 4954 §4 and RFC 5034 §4 require.
/// </summary>
public static class SaslBase64
{
    private static readonly SearchValues<byte> Alphabet =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/="u8);

    public static bool TryDecode(ReadOnlySpan<byte> text, out byte[] octets)
    {
        octets = [];
        if (text.ContainsAnyExcept(Alphabet) || text.Length % 4 != 0)
        {
            return false;
        }

        var buffer = new byte[Base64.GetMaxDecodedFromUtf8Length(text.Length)];
        if (Base64.DecodeFromUtf8(text, buffer, out var consumed, out var written) != OperationStatus.Done
            || consumed != text.Length)
        {
            return false;
        }

        octets = written == buffer.Length ? buffer : buffer[..written];
        return true;
    }

    /// <summary>
    /// Decodes the argument after the mechanism name, where "=" means an empty response (RFC 4954 §4, RFC 5034 §4).
    /// </summary>
    public static bool TryDecodeInitialResponse(ReadOnlySpan<byte> text, out byte[] octets)
    {
        if (text.SequenceEqual("="u8))
        {
            octets = [];
            return true;
        }

        return TryDecode(text, out octets) && octets.Length > 0;
    }
}
