using System.Text;
using System.Text.RegularExpressions;
using System.Text.Unicode;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Text;
using MimeKit;
using MimeKit.Utils;

namespace MailCluster.Messages;

/// <summary>Decodes and encodes RFC 2047 encoded words, whose charset labels are often wrong.</summary>
internal static partial class EncodedWords
{
    /// <summary>Returns the text that a reader sees.</summary>
    /// <param name="raw">An unfolded value, as raw text (<see cref="FieldText"/>).</param>
    /// <param name="findHint">Returns the charset for 8-bit bytes that have no usable label.</param>
    public static string Decode(string raw, Func<string?>? findHint = null)
    {
        var (text, done) = (new StringBuilder(raw.Length), 0);
        for (var word = Word().Match(raw); word.Success;)
        {
            if (done == 0 || !IsBlank(raw, done, word.Index))
            {
                text.Append(MailText.Decode(FieldText.Bytes(raw[done..word.Index]), null, findHint));
            }

            // Senders split a character between adjacent words, so those with the same label are decoded together.
            var (first, payload) = (word, new StringBuilder());
            for (done = word.Index; word.Success && IsBlank(raw, done, word.Index) && IsAlike(word, first);)
            {
                payload.Append(word.Groups["text"].ValueSpan);
                (done, word) = (word.Index + word.Length, word.NextMatch());
            }

            text.Append(MailText.Decode(
                Payload(payload, isBase64: first.Groups["encoding"].Value is "b" or "B"),
                first.Groups["charset"].Value, findHint));
        }

        return text.Append(MailText.Decode(FieldText.Bytes(raw[done..]), null, findHint)).ToString();
    }

    /// <summary>Returns the charset labels of the encoded words in a value.</summary>
    public static IEnumerable<string> Charsets(string raw) =>
        Word().Matches(raw).Select(static word => word.Groups["charset"].Value);

    /// <summary>
    /// Turns text in UTF-8 into encoded words. Anything else is returned as written, so that a client can apply its own
    /// guess to bytes in an unknown charset.
    /// </summary>
    [return: System.Diagnostics.CodeAnalysis.NotNullIfNotNull(nameof(raw))]
    public static string? EncodeUtf8(string? raw) =>
        raw is null || Ascii.IsValid(raw) || !Utf8.IsValid(FieldText.Bytes(raw)) ? raw : Encode(Decode(raw));

    /// <summary>Encodes as unstructured text. Display names do too, because clients would show added quotes.</summary>
    public static string Encode(string text) =>
        Ascii.IsValid(text) ? text : Encoding.ASCII.GetString(Rfc2047.EncodeText(Encoding.UTF8, text));

    private static bool IsBlank(string raw, int start, int end) => !raw.AsSpan(start..end).ContainsAnyExcept(" \t");

    private static bool IsAlike(Match word, Match first) =>
        word.Groups["label"].ValueSpan.Equals(first.Groups["label"].ValueSpan, StringComparison.OrdinalIgnoreCase);

    private static byte[] Payload(StringBuilder text, bool isBase64) => isBase64
        ? TransferDecoder.DecodeAll(FieldText.Bytes(text.ToString()), ContentEncoding.Base64)
        : TransferDecoder.DecodeAll(
            FieldText.Bytes(text.Replace("_", "=20").Replace(" ", "=20").ToString()), ContentEncoding.QuotedPrintable);

    /// <summary>A language may follow the charset (RFC 2231 §5). Spaces in the text are invalid but common.</summary>
    [GeneratedRegex(
        @"=\?(?<label>(?<charset>[^? \t*]{0,64})(?:\*[^? \t]{0,40})?\?(?<encoding>[bBqQ]))\?(?<text>[^?]*)\?=")]
    private static partial Regex Word();
}
