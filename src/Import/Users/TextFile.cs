using System.Text;

namespace MailCluster.Frontend.Import.Users;

/// <summary>A text file as people and programs save it: UTF-8 or UTF-16, with a byte order mark or without.</summary>
internal static class TextFile
{
    /// <summary>Far above what one import may hold.</summary>
    private const int OctetsMax = 64 * 1024 * 1024;

    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <exception cref="SourceFault">There is none, it is too large, or no text.</exception>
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
            throw new SourceFault(exception.Message);
        }

        return Decode(octets);
    }

    internal static string Decode(byte[] octets)
    {
        var encoding = octets switch
        {
            [0xEF, 0xBB, 0xBF, ..] => Strict,
            [0xFF, 0xFE, ..] or [not 0, 0, not 0, 0, ..] => Encoding.Unicode,
            [0xFE, 0xFF, ..] or [0, not 0, 0, not 0, ..] => Encoding.BigEndianUnicode,
            _ => Strict,
        };
        try
        {
            return encoding.GetString(octets).TrimStart('\uFEFF');
        }
        catch (DecoderFallbackException fault)
        {
            var line = octets.AsSpan(0, Math.Max(fault.Index, 0)).Count((byte)'\n') + 1;
            throw new SourceFault($"line {line} is not UTF-8; save the file anew as \"CSV UTF-8\" or in UTF-8");
        }
    }
}
