using System.Collections.Immutable;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MimeKit;
using MimeKit.Utils;

namespace MailCluster.Frontend.Imap;

/// <summary>SORT, and what THREAD needs (RFC 5256), from the headers of the messages that were found.</summary>
internal static class MessageOrder
{
    /// <summary>A longer list is shortened to its first and last ones, as RFC 5537 §3.4.4 does it.</summary>
    private const int ReferencesMost = 20;

    public static SearchDepth DepthOf(ImmutableArray<SortKey> order) =>
        order.All(static key => key.Field is SortField.Arrival or SortField.Size)
            ? SearchDepth.View : SearchDepth.Header;

    /// <summary>
    /// What a message is sorted by: a number or a text for each key (RFC 5256 §3). MailKit's own order is for clients:
    /// by whole subjects and addresses.
    /// </summary>
    public static SortedMessage Keys(
        FolderMessage message, int place, SearchedMessage? text, ImmutableArray<SortKey> order) => new(
            place, [.. order.Select(key => Key(message, text, key.Field))]);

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

            return left.Place.CompareTo(right.Place);
        });
        return [.. sorted.Select(static message => message.Place)];
    }

    /// <summary>What threading looks at.</summary>
    /// <param name="place">In the view.</param>
    public static ThreadedMessage Summary(FolderMessage message, int place, SearchedMessage text)
    {
        ImmutableArray<string> references = [.. MessageIds(text.First("References"))];
        return new(
            place, Key(message, text, SortField.Date).Number,
            SortText.Of(BaseSubject.Of(text.First("Subject") ?? "", out var isReply)), isReply,
            MessageIds(text.First("Message-ID")).FirstOrDefault(),
            references.Length switch
            {
                // RFC 5256 §3: In-Reply-To counts where there are no References.
                0 => [.. MessageIds(text.First("In-Reply-To")).Take(1)],
                > ReferencesMost => references.RemoveRange(1, references.Length - ReferencesMost),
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
            _ => (0, SortText.Of(FirstName(text!.FirstRaw(field.ToString())))),
        };

    /// <summary>The first addr-mailbox of the envelope: what stands before the @, or the name of a group.</summary>
    private static string FirstName(ReadOnlyMemory<byte> addresses) =>
        !InternetAddressList.TryParse(addresses.ToArray(), out var list) || list.Count == 0 ? ""
            : list[0] is MailboxAddress mailbox ? MimeUtils.Unquote(mailbox.LocalPart) : list[0].Name ?? "";

    /// <summary>Quotes make no difference (RFC 5256 §3).</summary>
    private static IEnumerable<string> MessageIds(string? text) =>
        MimeUtils.EnumerateReferences(text ?? "").Select(static id => MimeUtils.Unquote(id));
}

/// <param name="Place">In the view.</param>
internal readonly record struct SortedMessage(int Place, (long Number, string Text)[] Keys);
