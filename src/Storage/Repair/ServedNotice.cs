using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Repair;

/// <summary>Identifies a message in the store.</summary>
internal readonly record struct MessagePlace(MailboxId Mailbox, MessageNumber Number);

/// <summary>The record of a message in whose place a client has received a <see cref="LostMessage"/> notice.</summary>
/// <param name="Message">The message as it was then. It counts as restored if it has been put back since.</param>
/// <param name="Newest">The highest number that a message with the same body had then.</param>
/// <param name="OtherMailboxes">The other mailboxes that had the body then, or null if there were too many.</param>
internal sealed record ServedNotice(
    MailboxId Mailbox, RemovedMessage Message, MessageNumber Newest, IReadOnlyList<MailboxId>? OtherMailboxes)
{
    public MessagePlace Place => new(Mailbox, Message.Number);

    /// <summary>
    /// Returns whether a message with the same body was moved or copied from this one after the notice. Clients move
    /// their cached text along with it. A mailbox that had the body before has probably moved its own message.
    /// </summary>
    public bool IsOriginOf(MessagePlace place)
    {
        var isFromHere = place.Mailbox == Mailbox || OtherMailboxes?.Contains(place.Mailbox) == false;
        return isFromHere && place.Number.Value > Newest.Value;
    }

    /// <summary>
    /// Returns whether this message lives on in another. If other mailboxes had the body, a copy elsewhere may be
    /// theirs, and a double is better than a loss.
    /// </summary>
    public bool LivesOnIn(MessagePlace place) =>
        IsOriginOf(place) && (place.Mailbox == Mailbox || OtherMailboxes is []);
}

/// <summary>Says what has become of the messages of one body since their notices were served.</summary>
/// <param name="Copies">The messages that were moved or copied from a notice, and have no record yet.</param>
/// <param name="Superseded">The records of messages that live on under another number, or have been put back.</param>
internal sealed record NoticeFates(List<MessagePlace> Copies, List<ServedNotice> Superseded)
{
    /// <param name="notices">All records of the body.</param>
    /// <param name="present">All messages that have the body now.</param>
    public static NoticeFates Of(IReadOnlyList<ServedNotice> notices, IReadOnlySet<MessagePlace> present)
    {
        var recorded = notices.Select(static notice => notice.Place).ToHashSet();
        var copies = present.Where(
            place => !recorded.Contains(place) && notices.Any(notice => notice.IsOriginOf(place)));
        List<ServedNotice> superseded = [];
        List<ServedNotice> returning = [];
        var gone = notices.Where(notice => !present.Contains(notice.Place));
        foreach (var notice in gone.OrderBy(static notice => notice.Message.Number))
        {
            // A notice that was read in INBOX and again in Trash returns once, to INBOX.
            var returnsEarlier = returning.Exists(
                earlier => earlier.Mailbox == notice.Mailbox && earlier.IsOriginOf(notice.Place));
            if (notice.Message.IsRestored || returnsEarlier || present.Any(notice.LivesOnIn))
            {
                superseded.Add(notice);
            }
            else
            {
                returning.Add(notice);
            }
        }

        return new([.. copies], superseded);
    }
}
