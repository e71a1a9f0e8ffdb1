using System.Buffers;

namespace MailCluster.Shared.Wire;

/// <summary>The character classes of the mail grammars, each documented with its ABNF name.</summary>
public static class AsciiSets
{
    private const string LettersText = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
    private const string DigitsText = "0123456789";

    /// <summary>DIGIT (RFC 5234 §B.1).</summary>
    public static readonly SearchValues<byte> Digits = Of(DigitsText);

    /// <summary>HEXDIG in either case (RFC 5234 §B.1).</summary>
    public static readonly SearchValues<byte> HexDigits = Of(DigitsText + "ABCDEFabcdef");

    /// <summary>Let-dig (RFC 5321 §4.1.2).</summary>
    public static readonly SearchValues<byte> LettersDigits = Of(LettersText + DigitsText);

    /// <summary>esmtp-keyword after its first octet (RFC 5321 §4.1.2): ALPHA / DIGIT / "-".</summary>
    public static readonly SearchValues<byte> Keyword = Of(LettersText + DigitsText + "-");

    /// <summary>Ldh-str (RFC 5321 §4.1.2), plus the underscore, which many real host names contain.</summary>
    public static readonly SearchValues<byte> HostName = Of(LettersText + DigitsText + "-_");

    /// <summary>The characters of a HELO name that can be copied safely into a Received field.</summary>
    public static readonly SearchValues<byte> HeloName = Of(LettersText + DigitsText + "-_.:");

    /// <summary>atext (RFC 5322 §3.2.3).</summary>
    public static readonly SearchValues<byte> Atext = Of(LettersText + DigitsText + "!#$%&'*+-/=?^_`{|}~");

    /// <summary>
    /// The characters accepted in an unquoted local part: atext, dots, and the colons and backslashes that some devices
    /// send.
    /// </summary>
    public static readonly SearchValues<byte> LocalPart = Of(LettersText + DigitsText + "!#$%&'*+-/=?^_`{|}~.:\\");

    /// <summary>
    /// esmtp-value (RFC 5321 §4.1.2): %d33-60 / %d62-126; with SMTPUTF8 any UTF-8 as well (RFC 6531 §3.3).
    /// </summary>
    public static readonly SearchValues<byte> EsmtpValue =
        Where(x => x is >= 33 and <= 126 and not (byte)'=' or >= 0x80);

    /// <summary>ftext (RFC 5322 §2.2): %d33-57 / %d59-126.</summary>
    public static readonly SearchValues<byte> FieldName = Where(x => x is >= 33 and <= 126 and not (byte)':');

    /// <summary>sasl-mech (RFC 4422 §3.1), letters in either case.</summary>
    public static readonly SearchValues<byte> SaslMechanism = Of(LettersText + DigitsText + "-_");

    public static bool IsAll(ReadOnlySpan<byte> text, SearchValues<byte> set) => text.IndexOfAnyExcept(set) < 0;

    private static SearchValues<byte> Of(string members) =>
        Where(x => members.Contains((char)x, StringComparison.Ordinal));

    private static SearchValues<byte> Where(Predicate<byte> isMember)
    {
        Span<byte> members = stackalloc byte[256];
        var count = 0;
        for (var x = 0; x < 256; x++)
        {
            if (isMember((byte)x))
            {
                members[count++] = (byte)x;
            }
        }

        return SearchValues.Create(members[..count]);
    }
}
