using System.Text;
using System.Text.RegularExpressions;

namespace MailCluster.Import.Users;

/// <summary>Reads a text file as people and programs save it: in any Unicode encoding, with any line ends.</summary>
internal static partial class TextFile
{
    /// <summary>The file size limit, far above what one import may contain.</summary>
    private const int OctetsMax = 64 * 1024 * 1024;

    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <exception cref="SourceFault">The file is missing, too large, or not text.</exception>
    public static string Read(string path)
    {
        byte[] octets;
        try
        {
            var file = new FileInfo(path);
            if (file.Exists && file.Length > OctetsMax)
            {
                throw new SourceFault($"the file has more than {OctetsMax / 1024 / 1024} MiB; import it in parts");
            }

            octets = File.ReadAllBytes(path);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new SourceFault(Directory.Exists(path) ? "it is a directory, not a file" : exception.Message);
        }

        return Decode(octets);
    }

    /// <summary>Splits at any line end. Files that were joined have a byte order mark at the start of a line.</summary>
    public static string[] Lines(string text) =>
        Array.ConvertAll(LineEnd().Split(text.TrimEnd('\u001A')), static line => line.TrimStart('\uFEFF'));

    internal static string Decode(byte[] octets)
    {
        Encoding encoding = octets switch
        {
            [0x50, 0x4B, 3, 4, ..] or [0xD0, 0xCF, 0x11, 0xE0, ..] =>
                throw new SourceFault("it is a workbook or a ZIP archive; save the sheet as \"CSV UTF-8\""),
            [0x1F, 0x8B, ..] => throw new SourceFault("it is compressed with gzip; unpack it first"),
            [0xEF, 0xBB, 0xBF, ..] => Strict,
            [0xFF, 0xFE, 0, 0, ..] or [not 0, 0, 0, 0, not 0, 0, 0, 0, ..] => new UTF32Encoding(false, false, true),
            [0, 0, 0xFE, 0xFF, ..] or [0, 0, 0, not 0, 0, 0, 0, not 0, ..] => new UTF32Encoding(true, false, true),
            [0xFF, 0xFE, ..] or [not 0, 0, not 0, 0, ..] => new UnicodeEncoding(false, false, true),
            [0xFE, 0xFF, ..] or [0, not 0, 0, not 0, ..] => new UnicodeEncoding(true, false, true),
            _ when octets.AsSpan(0, Math.Min(octets.Length, 8)).Contains((byte)0) => throw new SourceFault(
                "it is not a text file; for a Postfix table, name the source file and not the .db file"),
            _ => Strict,
        };
        try
        {
            return encoding.GetString(octets).TrimStart('\uFEFF');
        }
        catch (DecoderFallbackException fault)
        {
            var before = Encoding.GetEncoding(encoding.CodePage)
                .GetString(octets, 0, Math.Clamp(fault.Index, 0, octets.Length));
            throw new SourceFault(
                $"line {Lines(before).Length} is not {encoding.WebName.ToUpperInvariant()}; "
                + "save the file again as \"CSV UTF-8\", or convert it with iconv");
        }
    }

    /// <summary>CR CR LF comes from a program that wrote CRLF to a file in text mode.</summary>
    [GeneratedRegex(@"\r\r\n|\r\n?|\n")]
    private static partial Regex LineEnd();
}
