using System.Text;

namespace MailCluster.Shared.Transcripts;

/// <summary>Shows how an IMAP search is built, but not what it looks for, because that is text from messages.</summary>
internal static class SearchKeys
{
    /// <summary>Returns the arguments with a leading space. The keys are those of RFC 9051 §6.4.4.</summary>
    public static string Redact(ReadOnlySpan<byte> arguments)
    {
        var text = new StringBuilder();
        var terms = 0;
        var rest = arguments;
        while (!rest.IsEmpty && text.Length < TranscriptText.LineBytesMax)
        {
            var word = TakeWord(ref rest);
            if (word.IsEmpty)
            {
                continue;
            }

            var isHidden = terms > 0 || word.Contains((byte)'"');
            text.Append(' ').Append(isHidden ? TranscriptText.Hidden : TranscriptText.Escape(word));
            terms = terms > 0 ? terms - 1 : TermsAfter(word);
        }

        return rest.IsEmpty ? text.ToString() : FormattableString.Invariant($"{text} <{rest.Length} more bytes>");
    }

    /// <summary>Returns how many of the following words are a header name or a search term.</summary>
    private static int TermsAfter(ReadOnlySpan<byte> word) =>
        Encoding.ASCII.GetString(word.TrimStart((byte)'(')).ToUpperInvariant() switch
        {
            "BCC" or "BODY" or "CC" or "FROM" or "SUBJECT" or "TEXT" or "TO" => 1,
            "HEADER" => 2,
            _ => 0,
        };

    /// <summary>Splits off the text before the first space that is not inside a quoted string.</summary>
    private static ReadOnlySpan<byte> TakeWord(ref ReadOnlySpan<byte> rest)
    {
        var isQuoted = false;
        var end = 0;
        while (end < rest.Length && (isQuoted || rest[end] != ' '))
        {
            isQuoted ^= rest[end] == '"';
            end += isQuoted && rest[end] == '\\' ? 2 : 1;
        }

        var word = rest[..Math.Min(end, rest.Length)];
        rest = end < rest.Length ? rest[(end + 1)..] : [];
        return word;
    }
}
