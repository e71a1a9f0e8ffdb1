using System.Globalization;
using System.Text;
using System.Text.Unicode;
using System.Web;
using MailCluster.Shared.Text;

namespace MailCluster.Shared.Mime;

/// <summary>Resolves the continuations and charsets of parameters (RFC 2231 §3, §4).</summary>
internal static class FieldParameters
{
    /// <summary>
    /// Returns names and values as raw text (<see cref="FieldText"/>). An extended value is converted to UTF-8 and
    /// replaces a plain one of the same name. If its charset is unknown, it stays percent-encoded under "name*".
    /// </summary>
    public static List<(string Name, string Value)> Resolve(IReadOnlyList<(string Name, string Value)> parameters)
    {
        if (!parameters.Any(static parameter => parameter.Name.Contains('*')))
        {
            return [.. parameters];
        }

        var resolved = new List<(string Name, string Value)>();
        foreach (var group in parameters.Select(Piece.Of).GroupBy(
            static piece => piece.Name, StringComparer.OrdinalIgnoreCase))
        {
            Piece[] pieces =
            [
                .. group.Where(static piece => piece.Number >= 0).DistinctBy(static piece => piece.Number)
                    .OrderBy(static piece => piece.Number),
            ];
            var joined = pieces.Length == 0 ? default : Join(group.Key, pieces);
            if (joined.Name != group.Key)
            {
                resolved.AddRange(group.Where(static piece => piece.Number < 0).Select(
                    static piece => (piece.Name, piece.Value)));
            }

            if (pieces.Length > 0)
            {
                resolved.Add(joined);
            }
        }

        return resolved;
    }

    private static (string Name, string Value) Join(string name, Piece[] pieces)
    {
        if (!Array.Exists(pieces, static piece => piece.IsExtended))
        {
            return (name, string.Concat(pieces.Select(static piece => piece.Value)));
        }

        var (charset, language) = ("", "");
        if (pieces[0].IsExtended && pieces[0].Value.Split('\'', 3) is [var first, var second, var value])
        {
            (charset, language, pieces[0]) = (first, second, pieces[0] with { Value = value });
        }

        // UrlDecode is meant for HTML forms and turns "+" into a space, so escape it first.
        byte[] bytes = [.. pieces.SelectMany(static piece => piece.IsExtended
            ? HttpUtility.UrlDecodeToBytes(FieldText.Bytes(piece.Value.Replace("+", "%2B", StringComparison.Ordinal)))
            : FieldText.Bytes(piece.Value))];
        return Utf8.IsValid(bytes) || (MailCharset.Find(charset) is { } known && known is not UTF8Encoding)
            ? (name, Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(MailText.Decode(bytes, charset))))
            : (name + "*", $"{charset}'{language}'{Escape(bytes)}");
    }

    /// <summary>Percent-encodes an extended value (RFC 2231 §7, attribute-char).</summary>
    public static string Escape(byte[] bytes) => string.Concat(bytes.Select(static each =>
        char.IsAsciiLetterOrDigit((char)each) || each is (byte)'.' or (byte)'-' or (byte)'_'
            ? ((char)each).ToString() : "%" + each.ToString("X2", CultureInfo.InvariantCulture)));

    /// <param name="Number">Its position in the value; -1 for a plain parameter.</param>
    private readonly record struct Piece(string Name, int Number, bool IsExtended, string Value)
    {
        /// <summary>Reads "name*", "name*1" and "name*1*". Any other name is that of a plain parameter.</summary>
        public static Piece Of((string Name, string Value) parameter) => parameter.Name.Split('*', 4) switch
        {
            [[_, ..] and var name, ""] => new(name, 0, true, parameter.Value),
            [[_, ..] and var name, { Length: > 0 and <= 4 } digits, .. [] or [""]] when digits.All(char.IsAsciiDigit) =>
                new(name, int.Parse(digits, CultureInfo.InvariantCulture), parameter.Name[^1] == '*', parameter.Value),
            _ => new(parameter.Name, -1, false, parameter.Value),
        };
    }
}
