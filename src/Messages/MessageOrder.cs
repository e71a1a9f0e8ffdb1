using System.Collections.Immutable;
using System.Text.RegularExpressions;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Mime;

namespace MailCluster.Messages;

/// <summary>Collects the data by which SORT and THREAD (RFC 5256) order messages from their headers.</summary>
internal static partial class MessageOrder
{
    /// <summary>A longer References list keeps only its first and its last entries, as in RFC 5537 §3.4.4.</summary>
    private const int ReferencesMax = 20;

    /// <summary>The Date field in Unix milliseconds, or the arrival time if it is unusable (RFC 5256 §2.2).</summary>
    public static long SentDate(FolderMessage message, SearchedMessage text) =>
        text.SentAt?.ToUnixTimeMilliseconds() ?? message.InternalDate;

    /// <summary>Extracts the data that threading needs from a message.</summary>
    /// <param name="index">The message's index in the folder view.</param>
    public static ThreadedMessage Summary(FolderMessage message, int index, SearchedMessage text)
    {
        ImmutableArray<string> references = [.. MessageIds(text.FirstRaw("References"))];
        return new(
            index, SentDate(message, text),
            SortText.Of(BaseSubject.Of(text.First("Subject") ?? "", out var isReply)), isReply,
            MessageIds(text.FirstRaw("Message-ID")).FirstOrDefault(),
            references.Length switch
            {
                // RFC 5256 §3: use In-Reply-To if there are no References.
                0 => [.. MessageIds(text.FirstRaw("In-Reply-To")).Take(1)],
                > ReferencesMax => references.RemoveRange(1, references.Length - ReferencesMax),
                _ => references,
            });
    }

    /// <summary>
    /// Returns the message ids in angle brackets, even invalid ones, because replies repeat them unchanged. Quoting and
    /// folding are ignored (RFC 5256 §3).
    /// </summary>
    public static IEnumerable<string> MessageIds(string raw) => CommentOrId().Matches(raw)
        .Where(static match => match.Value[0] == '<')
        .Select(static match => string.Concat(AddressToken.Split(match.Value[1..^1])
            .Where(static token => token.Kind != AddressTokenKind.Comment).Select(static token => token.Text)))
        .Where(static id => id.Length > 0);

    [GeneratedRegex(@"\([^()]*\)|<[^<>]*>")]
    private static partial Regex CommentOrId();
}
