using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Shared.Mime;

namespace MailCluster.Messages.Downgrading;

/// <summary>Makes structured fields US-ASCII without changing the parts that programs read.</summary>
internal static partial class StructuredField
{
    /// <summary>
    /// Turns 8-bit text in comments into encoded words (RFC 6857 §3.1.3). Text in angle brackets is never changed.
    /// </summary>
    /// <param name="raw">The unfolded value, as raw text (<see cref="FieldText"/>).</param>
    /// <param name="hasPhrases">The field allows words outside comments too, as In-Reply-To does.</param>
    public static string EncodeProse(string raw, bool hasPhrases, Func<string?>? findHint = null)
    {
        var depth = 0;
        return Token().Replace(raw, token =>
        {
            depth = Math.Max(depth + token.Value switch { "(" => 1, ")" => -1, _ => 0 }, 0);
            return Ascii.IsValid(token.ValueSpan) || (depth == 0 && (!hasPhrases || token.Value[0] == '<'))
                ? token.Value : EncodedWords.Encode(EncodedWords.Decode(token.Value, findHint));
        });
    }

    /// <summary>Removes the message identifiers that are not US-ASCII from a list of them.</summary>
    public static string WithoutEightBitIds(string raw) => FieldText.Trim(Token().Replace(
        raw, static token => token.Value[0] == '<' && !Ascii.IsValid(token.ValueSpan) ? "" : token.Value));

    [GeneratedRegex(@"<[^<>]*>|[()]|[^<() \t](?:[^<()]*[^<() \t])?")]
    private static partial Regex Token();
}
