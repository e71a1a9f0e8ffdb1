using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace MailCluster.Shared.Text;

/// <summary>Decodes the text of mail, whose charset label may be missing or wrong.</summary>
internal static class MailText
{
    /// <summary>
    /// Decodes text. A byte order mark or well-formed UTF-8 overrides the charset label, because they rarely occur by
    /// chance. If the label is unusable, the hint is tried, and then windows-1252.
    /// </summary>
    /// <param name="findHint">Returns another charset that the message names. It is called only when needed.</param>
    public static string Decode(ReadOnlySpan<byte> bytes, string? label, Func<string?>? findHint = null)
    {
        if (MarkedEncoding(bytes) is { } marked)
        {
            return marked.GetString(bytes[marked.Preamble.Length..]);
        }

        var encoding = MailCharset.Find(label);
        if (encoding is UnicodeEncoding or UTF32Encoding)
        {
            // UTF-16 has a NUL in each line end. Text with line ends and no NUL was converted but kept its label.
            return !bytes.Contains((byte)0) && bytes.IndexOf("\r\n"u8) >= 0 ? DecodeMixed(bytes)
                : (bytes is [not 0, 0, not 0, 0, ..] ? Encoding.Unicode : encoding).GetString(bytes);
        }

        if (Ascii.IsValid(bytes))
        {
            var isJapanese = bytes.IndexOf("\e$B"u8) >= 0 || bytes.IndexOf("\e$@"u8) >= 0;
            return (isJapanese ? MailCharset.Iso2022Jp : encoding ?? Encoding.ASCII).GetString(bytes);
        }

        // A text that was cut at a size limit may end inside a character.
        var whole = Rune.DecodeLastFromUtf8(bytes, out _, out var cut) == OperationStatus.NeedMoreData
            && !Ascii.IsValid(bytes[..^cut]) ? bytes[..^cut] : bytes;
        if (Utf8.IsValid(whole) && !IsPairsOf(encoding, whole))
        {
            return Encoding.UTF8.GetString(whole);
        }

        if (MailCharset.DecodeByTable(bytes, label) is { } text)
        {
            return text;
        }

        if (!IsEightBit(encoding) && !IsMostlyUtf8(bytes))
        {
            if (encoding is { CodePage: 50220 })
            {
                return JapaneseEncodingOf(bytes).GetString(bytes);
            }

            encoding = MailCharset.Find(findHint?.Invoke());
        }

        return IsEightBit(encoding) ? encoding!.GetString(bytes) : DecodeMixed(bytes);
    }

    /// <summary>True for the charsets that give a meaning to 8-bit bytes that are not UTF-8.</summary>
    public static bool IsEightBit(Encoding? encoding) =>
        encoding is { CodePage: not (65000 or 65001 or 1200 or 1201 or 12000 or 12001 or 20127 or 50220) };

    /// <summary>
    /// Chooses the charset of 8-bit text that is labelled ISO-2022-JP. Without escape sequences it was not converted
    /// from Shift_JIS or EUC-JP. The kana and punctuation of Shift_JIS begin with bytes that EUC-JP does not use.
    /// </summary>
    private static Encoding JapaneseEncodingOf(ReadOnlySpan<byte> bytes) =>
        bytes.Contains((byte)'\e') ? MailCharset.Iso2022Jp
        : MailCharset.Find(bytes.ContainsAnyInRange((byte)0x80, (byte)0x8D)
            || bytes.ContainsAnyInRange((byte)0x90, (byte)0xA0) ? "shift_jis" : "euc-jp")!;

    private static Encoding? MarkedEncoding(ReadOnlySpan<byte> bytes) => bytes switch
    {
        [0xEF, 0xBB, 0xBF, ..] => Encoding.UTF8,
        [0xFF, 0xFE, 0, 0, ..] => Encoding.UTF32,
        [0xFF, 0xFE, ..] => Encoding.Unicode,
        [0xFE, 0xFF, ..] => Encoding.BigEndianUnicode,
        _ => null,
    };

    /// <summary>
    /// Detects short Chinese or Korean text whose two-byte characters happen to be well-formed UTF-8. Unlike accented
    /// letters, these characters do not appear inside a Latin word.
    /// </summary>
    private static bool IsPairsOf(Encoding? encoding, ReadOnlySpan<byte> bytes)
    {
        var isPairs = IsEightBit(encoding) && !encoding!.IsSingleByte;
        for (var at = 0; isPairs && at < bytes.Length; at++)
        {
            isPairs = bytes[at] is > 0xA0 and < 0xE0
                ? at + 1 == bytes.Length || !char.IsAsciiLetterLower((char)bytes[at + 1]) : bytes[at] < 0x80;
        }

        return isPairs;
    }

    private static bool IsMostlyUtf8(ReadOnlySpan<byte> bytes)
    {
        var balance = 0;
        while (!bytes.IsEmpty)
        {
            balance += Rune.DecodeFromUtf8(bytes, out _, out var length) != OperationStatus.Done ? -2
                : length > 1 ? 1 : 0;
            bytes = bytes[length..];
        }

        return balance > 0;
    }

    /// <summary>Reads UTF-8 where it is well-formed, and every other byte as windows-1252.</summary>
    private static string DecodeMixed(ReadOnlySpan<byte> bytes)
    {
        var (text, length) = (new char[bytes.Length], 0);
        while (!bytes.IsEmpty)
        {
            _ = Utf8.ToUtf16(bytes, text.AsSpan(length), out var read, out var written, replaceInvalidSequences: false);
            var other = Math.Min(bytes.Length - read, 1);
            length += written + MailCharset.Western.GetChars(bytes.Slice(read, other), text.AsSpan(length + written));
            bytes = bytes[(read + other)..];
        }

        return new(text, 0, length);
    }
}
