using MailCluster.Actors.Collections;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Calendars.Files;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;

namespace MailCluster.Calendars.Scheduling;

/// <summary>
/// Writes to somebody else's calendar, and schedules in the owner's name. Each commit requires the item to be as it was
/// checked, so an event that has just become private is not overwritten.
/// </summary>
internal sealed class SharedCalendarWriter(
    ICollectionStore store, CollectionAccess access, CalendarUsers users, CalendarScheduler scheduler)
{
    private const int MaxAttempts = 8;

    private static readonly CollectionResult Failed = new(CollectionOutcome.ConditionFailed);

    private static readonly ScheduledWrite MeetingElsewhere = new(Failed)
    {
        Problem = new(
            "unique-scheduling-object-resource",
            "The meeting is already in another calendar. Create a new event in this one."),
    };

    public ValueTask<ScheduledWrite> PutAsync(SaslIdentity writer, SharedCollection shared, CollectionWrite.Put put) =>
        WriteAsync(shared, put.Name, put.Condition, async (stored, condition) =>
        {
            var (data, before) =
                (CalendarObject.Load(put.Data), stored is null ? null : CalendarObject.Load(stored.Data));
            var isPrivate = PublishedView.IsPrivate(data.Root);
            if (isPrivate && !shared.ShowsPrivate)
            {
                // The writer could neither see nor correct the event afterwards.
                return new(Failed) { Denial = "Only the calendar's owner can make an event private or confidential." };
            }

            var isNewCopy = stored is null || (stored.ScheduleTag is null && data.IsScheduled);
            if ((isNewCopy && await HasProtectedCopyAsync(writer, shared, data.Uid))
                || !await SetOrganizerAsync(writer, shared, data, before))
            {
                return MeetingElsewhere;
            }

            SharedView.KeepAlarms(data, before);
            var isModified = !data.Root.ToBytes().AsSpan().SequenceEqual(put.Data);
            var edited = put with { Data = isModified ? data.Root.ToCrLfBytes() : put.Data, Condition = condition };
            if (shared.WasPersonal)
            {
                edited = edited with { Properties = TeamEvents.PropertiesOf(stored, isPrivate) };
            }

            var write = await scheduler.PutAsync(
                OwnerOf(shared, writer), shared.Collection, edited, data, stored, writer);
            return write with { IsModified = write.IsModified || isModified, ConflictingPath = null };
        });

    public ValueTask<ScheduledWrite> DeleteAsync(
        SaslIdentity writer, SharedCollection shared, string name, ItemCondition condition, bool sendsReply) =>
        WriteAsync(shared, name, condition, async (stored, unchanged) => stored is null
            ? new(new CollectionResult(CollectionOutcome.NoItem))
            : await scheduler.DeleteAsync(
                OwnerOf(shared, writer), shared.Collection, stored, unchanged, sendsReply, writer));

    private static SaslIdentity OwnerOf(SharedCollection shared, SaslIdentity writer) =>
        new(new AccountId(shared.Collection.Mailbox.Value), writer.Tenant, shared.OwnerAddress);

    private async ValueTask<ScheduledWrite> WriteAsync(
        SharedCollection shared, string name, ItemCondition condition,
        Func<CollectionItem?, ItemCondition, ValueTask<ScheduledWrite>> write)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var stored = await store.FindItemAsync(shared.Collection, name, CancellationToken.None);
            if (!condition.HoldsFor(stored))
            {
                return new(Failed);
            }

            if (!shared.MayWrite(stored is null ? null : SharedView.Of(shared, stored)))
            {
                return new(Failed) { Denial = "Only the calendar's owner can change this event." };
            }

            var result = await write(
                stored, ItemCondition.Unchanged(stored) with { ScheduleTag = condition.ScheduleTag });
            if (result is not { Problem: null, Denial: null, Result.Outcome: CollectionOutcome.ConditionFailed })
            {
                return result;
            }
        }

        return new(new CollectionResult(CollectionOutcome.Unavailable));
    }

    /// <summary>
    /// Returns whether the owner has a meeting with this UID that the writer may not change. A second copy would get
    /// that meeting's updates, and could cancel it.
    /// </summary>
    private async ValueTask<bool> HasProtectedCopyAsync(SaslIdentity writer, SharedCollection shared, string uid)
    {
        var owner = shared.Collection.Mailbox;
        foreach (var copy in await FindMeetingsAsync(owner, uid))
        {
            var name = ReservedNames.OfShared(owner, copy.Collection);
            if (copy.Collection != shared.Collection.Id
                && (await access.FindAsync(writer.Account, CollectionKind.Calendar, name) is not { } other
                    || (await store.FindItemAsync(other.Collection, copy.Name, CancellationToken.None) is { } item
                        && !other.MayWrite(SharedView.Of(other, item)))))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Makes the owner the organizer of a meeting that the writer's client has created in the writer's name. Returns
    /// false if the writer already organizes that meeting in an own calendar.
    /// </summary>
    private async ValueTask<bool> SetOrganizerAsync(
        SaslIdentity writer, SharedCollection shared, CalendarObject data, CalendarObject? before)
    {
        if (!data.IsScheduled || new Meeting(data) is not { HasOneOrganizer: true, Organizer: { } organizer })
        {
            return true;
        }

        // If the stored event has this organizer too, the writer has invited the owner, and now answers for the owner.
        var mailbox = await users.OwnerOfAsync(organizer.Address);
        if (mailbox == writer.Account.Mailbox
            && (before is null ? null : new Meeting(before).Organizer?.Address) != organizer.Address)
        {
            if ((await FindMeetingsAsync(writer.Account.Mailbox, data.Uid)).Count > 0)
            {
                return false;
            }

            organizer = organizer.WithValue($"mailto:{shared.OwnerAddress}").WithParameter("EMAIL", null)
                .WithParameter("CN", await users.NameOfAsync(OwnerOf(shared, writer)));
        }
        else if (mailbox != shared.Collection.Mailbox)
        {
            return true;
        }

        foreach (var item in data.Components)
        {
            item.Edit("ORGANIZER", _ => organizer.WithParameter(Participants.SentBy, $"mailto:{writer.Address}"));
        }

        return true;
    }

    private async ValueTask<List<CollectionItem>> FindMeetingsAsync(MailboxId mailbox, string uid) =>
    [
        .. (await store.FindByUidAsync(mailbox, [uid], CancellationToken.None))
            .Where(static item => item is { ScheduleTag: not null, Collection: not Collection.InboxId }),
    ];
}
