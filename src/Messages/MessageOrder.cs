using System.Collections.Immutable;
using System.Text.RegularExpressions;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Mime;

namespace MailCluster.Messages;

/// <summary>Implements SORT and collects the data for THREAD (RFC 5256), from the matching messages' headers.</summary>
internal static partial class MessageOrder
{
    /// <summary>A longer References list keeps only its first and its last entries, as in RFC 5537 §3.4.4.</summary>
    private const int ReferencesMax = 20;

    public static SearchDepth DepthOf(ImmutableArray<SortKey> order) =>
        order.All(static key => key.Field is SortField.Arrival or SortField.Size)
            ? SearchDepth.View : SearchDepth.Header;

    /// <summary>
    /// Returns a message's sort keys, each a number or a text (RFC 5256 §3). MailKit's sorting is not used, because it
    /// compares whole subjects and addresses.
    /// </summary>
    public static SortedMessage Keys(
        FolderMessage message, int index, SearchedMessage? text, ImmutableArray<SortKey> order) => new(
            index, [.. order.Select(key => Key(message, text, key.Field))]);

    public static ImmutableArray<int> Sort(IEnumerable<SortedMessage> messages, ImmutableArray<SortKey> order)
    {
        SortedMessage[] sorted = [.. messages];
        Array.Sort(sorted, (left, right) =>
        {
            for (var i = 0; i < order.Length; i++)
            {
                var difference = Compare(left.Keys[i], right.Keys[i]);
                if (difference != 0)
                {
                    return order[i].IsReverse ? -difference : difference;
                }
            }

            return left.Index.CompareTo(right.Index);
        });
        return [.. sorted.Select(static message => message.Index)];
    }

    /// <summary>Extracts the data that threading needs from a message.</summary>
    /// <param name="index">The message's index in the folder view.</param>
    public static ThreadedMessage Summary(FolderMessage message, int index, SearchedMessage text)
    {
        ImmutableArray<string> references = [.. MessageIds(text.FirstRaw("References"))];
        return new(
            index, Key(message, text, SortField.Date).Number,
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

    private static int Compare((long Number, string Text) left, (long Number, string Text) right)
    {
        var difference = left.Number.CompareTo(right.Number);
        return difference != 0 ? difference : string.CompareOrdinal(left.Text, right.Text);
    }

    private static (long Number, string Text) Key(FolderMessage message, SearchedMessage? text, SortField field) =>
        field switch
        {
            SortField.Arrival => (message.InternalDate, ""),
            SortField.Date => (text!.SentAt?.ToUnixTimeMilliseconds() ?? message.InternalDate, ""),
            SortField.Size => (message.WireOctets, ""),
            SortField.Subject => (0, SortText.Of(BaseSubject.Of(text!.First("Subject") ?? ""))),
            SortField.DisplayFrom => (0, SortText.Of(text!.FirstDisplayName("From"))),
            SortField.DisplayTo => (0, SortText.Of(text!.FirstDisplayName("To"))),
            _ => (0, SortText.Of(text!.FirstMailbox(field.ToString()))),
        };

    /// <summary>
    /// Returns the message ids in angle brackets, even invalid ones, because replies repeat them unchanged. Quoting and
    /// folding are ignored (RFC 5256 §3).
    /// </summary>
    private static IEnumerable<string> MessageIds(string raw) => CommentOrId().Matches(raw)
        .Where(static match => match.Value[0] == '<')
        .Select(static match => string.Concat(AddressToken.Split(match.Value[1..^1])
            .Where(static token => token.Kind != AddressTokenKind.Comment).Select(static token => token.Text)))
        .Where(static id => id.Length > 0);

    [GeneratedRegex(@"\([^()]*\)|<[^<>]*>")]
    private static partial Regex CommentOrId();
}

/// <param name="Index">The message's index in the folder view.</param>
internal readonly record struct SortedMessage(int Index, (long Number, string Text)[] Keys);
