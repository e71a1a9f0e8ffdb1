using System.Collections.Frozen;
using System.Text;

namespace MailCluster.Shared.Text;

/// <summary>Maps the charset labels of mail to encodings.</summary>
internal static class MailCharset
{
    /// <summary>Longer than any registered name (RFC 2978 §2.3).</summary>
    private const int LabelLengthMax = 64;

#pragma warning disable SYSLIB0001 // Exchange wrote its bounces in UTF-7; it is only decoded here.
    private static readonly Encoding Utf7 = new UTF7Encoding();
#pragma warning restore SYSLIB0001

    /// <summary>Labels that .NET does not know, in lower case and without punctuation.</summary>
    private static readonly FrozenDictionary<string, int> Aliases = new (int CodePage, string Labels)[]
    {
        (1252, "iso88591 88591 latin1 l1 ansi"), (1254, "iso88599 latin5"), (874, "iso885911 tis620"),
        (28596, "iso88596i iso88596e"),
        (28592, "latin2"), (28605, "latin9 latin0"), (1255, "iso88598i iso88598e"), (20866, "koi8r"),
        (21866, "koi8u koi8ru"), (932, "shiftjis sjis windows31j"), (51932, "eucjp eucjpms"),
        (50220, "iso2022jp jis iso2022jp1 iso2022jp2 iso2022jp3 iso2022jpms iso2022jp2004"),
        (54936, "gb2312 gbk euccn"), (950, "big5 big5hkscs"), (949, "euckr ksc5601 ksc56011987 uhc"),
        (10000, "mac macroman"), (10007, "maccyrillic"),
    }.SelectMany(static row => row.Labels.Split(' ').Select(label => KeyValuePair.Create(label, row.CodePage)))
        .ToFrozenDictionary();

    /// <summary>The characters from 0xA1 to 0xFF in the ISO 8859 charsets that .NET does not support.</summary>
    private static readonly FrozenDictionary<string, string> UpperHalves = new Dictionary<string, string>
    {
        ["iso885910"] =
            "ĄĒĢĪĨĶ§ĻĐŠŦŽ\u00ADŪŊ°ąēģīĩķ·ļđšŧž―ūŋĀÁÂÃÄÅÆĮČÉĘËĖÍÎÏÐŅŌÓÔÕÖŨØŲÚÛÜÝÞßāáâãäåæįčéęëėíîïðņōóôõöũøųúûüýþĸ",
        ["iso885914"] =
            "Ḃḃ£ĊċḊ§Ẁ©ẂḋỲ\u00AD®ŸḞḟĠġṀṁ¶ṖẁṗẃṠỳẄẅṡÀÁÂÃÄÅÆÇÈÉÊËÌÍÎÏŴÑÒÓÔÕÖṪØÙÚÛÜÝŶßàáâãäåæçèéêëìíîïŵñòóôõöṫøùúûüýŷÿ",
        ["iso885916"] =
            "ĄąŁ€„Š§š©Ș«Ź\u00ADźŻ°±ČłŽ”¶·žčș»ŒœŸżÀÁÂĂÄĆÆÇÈÉÊËÌÍÎÏĐŃÒÓÔŐÖŚŰÙÚÛÜĘȚßàáâăäćæçèéêëìíîïđńòóôőöśűùúûüęțÿ",
    }.ToFrozenDictionary();

    private static readonly string[] CodePagePrefixes = ["windows", "win", "cp", "ms", "ibm"];

    public static Encoding Western { get; } = CodePagesEncodingProvider.Instance.GetEncoding(1252)!;

    public static Encoding Iso2022Jp => field ??= CodePagesEncodingProvider.Instance.GetEncoding(50220)!;

    /// <summary>
    /// Returns the encoding, or null if the label is unknown or says US-ASCII. Senders label Microsoft's extended code
    /// pages with the name of the standard, so the superset is returned, as in the WHATWG Encoding Standard (§4.2).
    /// </summary>
    public static Encoding? Find(string? label)
    {
        var key = KeyOf(label);
        return key switch
        {
            "" or "usascii" or "ascii" => null,
            "utf8" or "utf8mb4" or "unicode11utf8" => Encoding.UTF8,
            "utf7" or "unicode11utf7" => Utf7,
            "utf16" or "utf16be" => Encoding.BigEndianUnicode,
            "utf16le" or "unicode" or "ucs2" or "iso10646ucs2" => Encoding.Unicode,
            "utf32le" => Encoding.UTF32,
            "utf32" or "utf32be" => new UTF32Encoding(bigEndian: true, byteOrderMark: false),
            _ when CodePageOf(key) is > 0 and <= ushort.MaxValue and var number =>
                CodePagesEncodingProvider.Instance.GetEncoding(number),
            _ => CodePagesEncodingProvider.Instance.GetEncoding(label!.Trim(' ', '"', '\'')),
        };
    }

    /// <summary>Decodes ISO-8859-10, -14 and -16. Returns null for any other label.</summary>
    public static string? DecodeByTable(ReadOnlySpan<byte> bytes, string? label) =>
        UpperHalves.TryGetValue(KeyOf(label), out var upper)
            ? string.Concat(Encoding.Latin1.GetString(bytes).Select(each => each > 0xA0 ? upper[each - 0xA1] : each))
            : null;

    private static string KeyOf(string? label) => label is null or { Length: > LabelLengthMax } ? ""
        : string.Concat(label.Skip(label is ['x' or 'X', '-', ..] ? 2 : 0).Where(char.IsAsciiLetterOrDigit)
            .Select(char.ToLowerInvariant));

    private static int CodePageOf(string key) =>
        Aliases.TryGetValue(key, out var known) ? known
        : After("iso8859", key) is > 0 and <= 15 and var part ? 28590 + part
        : CodePagePrefixes.Max(prefix => After(prefix, key));

    private static int After(string prefix, string key) =>
        key.StartsWith(prefix, StringComparison.Ordinal) && int.TryParse(key.AsSpan(prefix.Length), out var number)
            ? number : 0;
}
