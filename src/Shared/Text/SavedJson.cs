using System.Text;
using System.Text.Json;

namespace MailCluster.Shared.Text;

/// <summary>
/// Reads JSON files in the encodings that editors use. UTF-16 and UTF-32 are detected by a byte order mark, and UTF-16
/// also by the NUL bytes in the first characters. Anything else is read as UTF-8, because a legacy code page cannot be
/// detected reliably.
/// </summary>
public static class SavedJson
{
    private static readonly JsonReaderOptions Relaxed = new()
    {
        CommentHandling = JsonCommentHandling.Skip,
        AllowTrailingCommas = true,
    };

    /// <summary>Converts the file to UTF-8 without a byte order mark.</summary>
    /// <param name="misreadLine">
    /// The 1-based line of the first key or value with undecodable bytes; 0 if there is none. Such bytes in a comment
    /// are ignored.
    /// </param>
    public static byte[] Read(ReadOnlySpan<byte> octets, out int misreadLine)
    {
        var encoding = EncodingOf(octets, out var mark);
        var json = Encoding.UTF8.GetBytes(encoding.GetString(octets[mark..]));
        misreadLine = MisreadLine(json);
        return json;
    }

    private static Encoding EncodingOf(ReadOnlySpan<byte> octets, out int mark)
    {
        (var encoding, mark) = octets switch
        {
            [0xEF, 0xBB, 0xBF, ..] => (Encoding.UTF8, 3),
            [0xFF, 0xFE, 0, 0, ..] => (Encoding.UTF32, 4),
            [0xFF, 0xFE, ..] => (Encoding.Unicode, 2),
            [0xFE, 0xFF, ..] => (Encoding.BigEndianUnicode, 2),
            [not 0, 0, not 0, 0, ..] => (Encoding.Unicode, 0),
            [0, not 0, 0, not 0, ..] => (Encoding.BigEndianUnicode, 0),
            _ => (Encoding.UTF8, 0),
        };
        return encoding;
    }

    /// <summary>Finds the first key or value with U+FFFD, which the decoder substitutes for invalid bytes.</summary>
    private static int MisreadLine(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, Relaxed);
        try
        {
            while (reader.Read())
            {
                if (reader.TokenType is JsonTokenType.PropertyName or JsonTokenType.String
                    && reader.ValueSpan.IndexOf("\uFFFD"u8) >= 0)
                {
                    return json[..(int)reader.TokenStartIndex].Count((byte)'\n') + 1;
                }
            }
        }
        catch (JsonException)
        {
            // The caller's JSON parser reports the syntax error.
        }

        return 0;
    }
}
