using System.Buffers.Text;
using System.Text;

namespace MailCluster.Shared.Pop3;

/// <summary>
/// A POP3 response (RFC 1939 §3), encoded once. A status line is truncated to 512 bytes including CRLF
/// (STANXPOP3-C0001). Fixed responses are constants, so sending them allocates nothing.
/// </summary>
public sealed class Pop3Reply
{
    public const int OctetsMax = 512;

    /// <summary>Room for "+OK ", two 64-bit numbers separated by a space, and CRLF.</summary>
    private const int NumbersOctetsMax = 48;

    private readonly byte[] _octets;
    private int _length;

    /// <param name="text">
    /// The text after "+OK " or "-ERR ". It may begin with a response code such as "[SYS/TEMP]" (RFC 2449 §8).
    /// </param>
    public Pop3Reply(bool isOk, string text)
        : this(isOk, StatusLine(isOk, text))
    {
    }

    private Pop3Reply(bool isOk, byte[] octets)
    {
        IsOk = isOk;
        _octets = octets;
        _length = octets.Length;
    }

    public bool IsOk { get; }

    /// <summary>
    /// The encoded lines, each with its CRLF. A session reuses one buffer for its STAT, LIST n, UIDL n and RETR
    /// replies, so copy these bytes before passing the next input to the session.
    /// </summary>
    public ReadOnlyMemory<byte> Wire => _octets.AsMemory(0, _length);

    /// <summary>
    /// Builds a multi-line response: the status line, the dot-stuffed lines and the final dot (RFC 1939 §3).
    /// </summary>
    /// <param name="lines">The lines, without line endings.</param>
    public static Pop3Reply MultiLine(string text, params ReadOnlySpan<string> lines)
    {
        var wire = new StringBuilder(Encoding.UTF8.GetString(StatusLine(true, text)));
        foreach (var line in lines)
        {
            wire.Append(line.StartsWith('.') ? "." : string.Empty).Append(line).Append("\r\n");
        }

        return new Pop3Reply(true, Encoding.UTF8.GetBytes(wire.Append(".\r\n").ToString()));
    }

    /// <summary>continue-req = "+" SP [base64] CRLF (RFC 5034 §7).</summary>
    public static Pop3Reply Challenge(ReadOnlySpan<byte> octets)
    {
        var wire = new byte[2 + Base64.GetMaxEncodedToUtf8Length(octets.Length) + 2];
        "+ "u8.CopyTo(wire);
        Base64.EncodeToUtf8(octets, wire.AsSpan(2), out _, out var written);
        "\r\n"u8.CopyTo(wire.AsSpan(2 + written));
        return new Pop3Reply(true, wire);
    }

    public override string ToString() => Encoding.UTF8.GetString(Wire.Span);

    /// <summary>Creates a reusable "+OK" reply, which each call to <see cref="Render"/> overwrites.</summary>
    internal static Pop3Reply ForNumbers()
    {
        var octets = new byte[NumbersOctetsMax];
        "+OK "u8.CopyTo(octets);
        return new Pop3Reply(true, octets);
    }

    /// <summary>Overwrites the reply with "+OK n m". No text follows the numbers (STANXPOP3-V0004).</summary>
    internal void Render(long first, long second)
    {
        _length = "+OK ".Length;
        Append(first);
        Append(" "u8);
        Append(second);
        Append("\r\n"u8);
    }

    /// <summary>Overwrites the reply with "+OK n octets".</summary>
    internal void RenderOctets(long octets)
    {
        _length = "+OK ".Length;
        Append(octets);
        Append(" octets\r\n"u8);
    }

    private void Append(long number)
    {
        Utf8Formatter.TryFormat(number, _octets.AsSpan(_length), out var written);
        _length += written;
    }

    private void Append(ReadOnlySpan<byte> text)
    {
        text.CopyTo(_octets.AsSpan(_length));
        _length += text.Length;
    }

    private static byte[] StatusLine(bool isOk, string text)
    {
        var wire = Encoding.UTF8.GetBytes((isOk ? "+OK" : "-ERR") + (text.Length == 0 ? string.Empty : " " + text));
        var length = Math.Min(wire.Length, OctetsMax - 2);
        return [.. wire.AsSpan(0, length), (byte)'\r', (byte)'\n'];
    }
}
