using System.Text;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Smtp.Grammar;

/// <summary>
/// Checks the name that a client sends in EHLO or HELO. Mail clients send their computer's name, in any charset. An
/// invalid name is no reason to reject mail (RFC 5321 §4.1.4), so almost anything is accepted.
/// </summary>
public static class HeloName
{
    /// <summary>The maximum length of a domain (RFC 5321 §4.5.3.1.2).</summary>
    public const int OctetsMax = 255;

    /// <summary>Accepts any name that is not empty, is not too long and has no control characters.</summary>
    public static bool IsTaken(ReadOnlySpan<byte> text) =>
        text.Length is > 0 and <= OctetsMax
        && text.IndexOfAnyInRange((byte)0, (byte)0x1F) < 0 && !text.Contains((byte)0x7F);

    /// <summary>
    /// Makes the name safe for a Received field (RFC 5321 §4.4). Each character that is not valid in a host name or
    /// address literal is replaced with "_".
    /// </summary>
    public static string Printed(ReadOnlySpan<byte> text)
    {
        if (AsciiSets.IsAll(text, AsciiSets.HeloName))
        {
            return Encoding.ASCII.GetString(text);
        }

        var isLiteral = text.Length > 2 && text[0] == (byte)'[' && text[^1] == (byte)']';
        var printed = new StringBuilder(text.Length);
        for (var rest = isLiteral ? text[1..^1] : text; !rest.IsEmpty;)
        {
            // Invalid UTF-8 is skipped one invalid sequence at a time, and each is replaced like a character.
            _ = Rune.DecodeFromUtf8(rest, out _, out var octets);
            printed.Append(AsciiSets.HeloName.Contains(rest[0]) ? (char)rest[0] : '_');
            rest = rest[octets..];
        }

        return isLiteral ? $"[{printed}]" : printed.ToString();
    }
}
