using System.Buffers;
using System.Collections.Frozen;
using System.Text;

namespace MailCluster.Shared.Diagnosis.ProtocolLogging;

/// <summary>
/// Shows an IMAP search up to its first term, because a term is text from messages. Nothing is shown after it, since
/// clients forget to quote a term of several words.
/// </summary>
internal static class SearchKeys
{
    private static readonly SearchValues<byte> Separators = SearchValues.Create(" ()"u8);
    private static readonly SearchValues<byte> SetCharacters = SearchValues.Create("0123456789,:*$"u8);

    /// <summary>The keys that a term follows (RFC 9051 §6.4.4).</summary>
    private static readonly FrozenSet<string> TermKeys = Words("BCC BODY CC FROM HEADER SUBJECT TEXT TO");

    private static readonly FrozenSet<string> DateKeys = Words(
        "BEFORE ON SINCE SENTBEFORE SENTON SENTSINCE SAVEDBEFORE SAVEDON SAVEDSINCE");

    /// <summary>The other words of SEARCH, of SORT and THREAD (RFC 5256), and of their extensions.</summary>
    private static readonly FrozenSet<string> OtherKeys = Words(
        "ALL ANSWERED DELETED DRAFT FLAGGED NEW OLD RECENT SEEN UNANSWERED UNDELETED UNDRAFT UNFLAGGED UNSEEN NOT OR "
        + "KEYWORD UNKEYWORD LARGER SMALLER OLDER YOUNGER MODSEQ UID CHARSET UTF-8 US-ASCII RETURN MIN MAX COUNT SAVE "
        + "PARTIAL ARRIVAL DATE SIZE REVERSE REFERENCES ORDEREDSUBJECT");

    /// <summary>Returns the arguments with a leading space.</summary>
    public static string Redact(ReadOnlySpan<byte> arguments)
    {
        var previous = "";
        foreach (var range in arguments.SplitAny(Separators))
        {
            var word = arguments[range];
            if (word.IsEmpty)
            {
                continue;
            }

            var key = Encoding.ASCII.GetString(word);
            if (TermKeys.Contains(previous) || !IsHarmless(word, key, previous))
            {
                return $" {TranscriptText.Escape(arguments[..range.Start])}{TranscriptText.Hidden}";
            }

            previous = key;
        }

        return arguments.IsEmpty ? "" : $" {TranscriptText.Escape(arguments)}";
    }

    private static bool IsHarmless(ReadOnlySpan<byte> word, string key, string previous) =>
        OtherKeys.Contains(key) || TermKeys.Contains(key) || DateKeys.Contains(key) || DateKeys.Contains(previous)
        || !word.ContainsAnyExcept(SetCharacters);

    private static FrozenSet<string> Words(string text) =>
        text.Split(' ').ToFrozenSet(StringComparer.OrdinalIgnoreCase);
}
