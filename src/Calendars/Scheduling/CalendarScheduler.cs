using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Storage;
using MailCluster.Calendars.Content;
using MailCluster.Shared.Sasl;

namespace MailCluster.Calendars.Scheduling;

/// <summary>The result of a write to a calendar. If <see cref="Problem"/> is set, nothing was written.</summary>
internal sealed record ScheduledWrite(CollectionResult Result)
{
    public ContentProblem? Problem { get; init; }

    /// <summary>Why the writer of a shared calendar may not make this change. Nothing was written.</summary>
    public string? Denial { get; init; }

    /// <summary>For unique-scheduling-object-resource, the other item as "calendar/name", unescaped.</summary>
    public string? ConflictingPath { get; init; }

    /// <summary>Whether the stored bytes differ from the client's, so that no ETag may be returned.</summary>
    public bool IsModified { get; init; }
}

/// <summary>
/// Writes to a calendar, and queues the resulting invitations, replies and cancellations in the same commit (RFC 6638
/// §3). All methods throw <see cref="StoreUnavailableException"/>.
/// </summary>
internal sealed class CalendarScheduler(
    ICollectionStore store, CollectionChanges changes, CalendarUsers users, RecipientRoutes routes,
    MailboxQuotas quotas, TimeProvider time)
{
    /// <summary>The distinct addresses in all instances of a series.</summary>
    private const int MaxAddresses = 2 * CalendarLimits.MaxAttendees;

    private const int MaxAttempts = 8;

    /// <param name="old">The stored item with its data, if there is one.</param>
    /// <param name="agent">The writer who acts for the user in a shared calendar.</param>
    public async ValueTask<ScheduledWrite> PutAsync(
        SaslIdentity user, Collection calendar, CollectionWrite.Put put, CalendarObject data, CollectionItem? old,
        SaslIdentity? agent = null)
    {
        put = agent is null ? TeamEvents.ByOwner(put, old) : put;
        if (!data.IsScheduled && old?.ScheduleTag is null)
        {
            return new(await changes.ApplyAsync(calendar.Mailbox, put));
        }

        // The data is edited in place, so each attempt reads it again.
        return await WriteAsync(calendar, put.Name, put.Condition, old, async stored =>
        {
            var (before, after) = (MeetingOf(stored), new Meeting(CalendarObject.Load(put.Data)));
            if (!after.HasOneOrganizer)
            {
                return Refused("same-organizer-in-all-components", "All components must have the same organizer.");
            }

            if (after.Addresses.Count() > MaxAddresses)
            {
                return Refused("max-attendees-per-instance", $"The series has more than {MaxAddresses} attendees.");
            }

            var own = await users.OwnedAsync(calendar.Mailbox, after.Addresses.Union(before?.Addresses ?? []));
            var (wasRole, role) = (RoleOf(before, own), RoleOf(after, own));
            SentMessage? deleted = null;
            if (role != Role.None && stored is null)
            {
                // Thunderbird moves a meeting by storing it in the other calendar first and deleting it after that.
                var (collections, copies) = await FindCopiesAsync(calendar, data.Uid);
                before = copies is [var only] ? MeetingOf(only.Item) : null;
                wasRole = RoleOf(before, own);
                if (copies.Count > 0 && (wasRole != role || before!.Organizer!.Address != after.Organizer!.Address))
                {
                    return Refused("unique-scheduling-object-resource", "The meeting is already in another calendar.")
                        with { ConflictingPath = $"{copies[0].Calendar.Name}/{copies[0].Item.Name}" };
                }

                deleted = before is null ? new MeetingNotes(collections, time.GetUtcNow()).DeletionOf(after) : null;
            }

            if (wasRole == Role.Attendee && after.Organizer is not null && AttendeeChange.IsForbidden(before!, after))
            {
                return Refused(
                    "allowed-attendee-scheduling-object-change",
                    "Only the organizer can change the time, title, location or organizer.");
            }

            var messages = wasRole == role ? [] : Remove(before, own, sendsReply: true);
            messages.AddRange(Change(role, wasRole == role ? before : null, after, own, put.Condition, deleted));
            var outbox = new Outbox(routes, quotas, users, user, time.GetUtcNow()) { Agent = agent };
            await outbox.AddAsync(messages);
            outbox.RecordStatus(after);
            var isModified = !after.Calendar.Root.ToBytes().AsSpan().SequenceEqual(put.Data);
            var write = put with
            {
                Data = isModified ? after.Calendar.Root.ToCrLfBytes() : put.Data,
                Condition = ItemCondition.Unchanged(stored),
                ScheduleTag = role == Role.None ? ScheduleTagChange.None : ScheduleTagChange.Renew,
            };
            return new(await changes.ApplyAsync(calendar.Mailbox, new CollectionChange([write]) { Mail = outbox.Mail }))
            {
                IsModified = isModified,
            };
        });
    }

    /// <param name="sendsReply">False if the request has "Schedule-Reply: F" (RFC 6638 §8.1).</param>
    public ValueTask<ScheduledWrite> DeleteAsync(
        SaslIdentity user, Collection calendar, CollectionItem old, ItemCondition condition, bool sendsReply,
        SaslIdentity? agent = null) =>
        WriteAsync(calendar, old.Name, condition, old, async stored =>
        {
            var outbox = new Outbox(routes, quotas, users, user, time.GetUtcNow()) { Agent = agent };
            List<CollectionWrite> writes =
                [new CollectionWrite.Delete(calendar.Id, old.Name, ItemCondition.Unchanged(stored))];
            if (MeetingOf(stored) is { } meeting)
            {
                // A meeting that is still in another calendar was moved there, and takes place as before.
                var (collections, copies) = await FindCopiesAsync(calendar, meeting.Calendar.Uid);
                if (!copies.Exists(copy => MeetingOf(copy.Item)?.Organizer?.Address == meeting.Organizer!.Address))
                {
                    var messages =
                        Remove(meeting, await users.OwnedAsync(calendar.Mailbox, meeting.Addresses), sendsReply);
                    await outbox.AddAsync(messages);
                    writes.AddRange(new MeetingNotes(collections, time.GetUtcNow()).AddDeletion(meeting, messages));
                }
            }

            var change = new CollectionChange([.. writes]) { Mail = outbox.Mail };
            return new(await changes.ApplyAsync(calendar.Mailbox, change));
        });

    /// <summary>Deletes a calendar. Its meetings that are not over yet are first cancelled or declined.</summary>
    public async ValueTask<ScheduledWrite> DropAsync(SaslIdentity user, Collection calendar, bool sendsReply = true)
    {
        var items = calendar.IsDefault
            ? []
            : await store.ListItemsAsync(calendar, new(From: time.GetUtcNow()), CancellationToken.None);
        await foreach (var item in store.ReadAsync(
            calendar, items.Where(item => item.ScheduleTag is not null), CancellationToken.None))
        {
            if (await DeleteAsync(user, calendar, item, default, sendsReply)
                is { Result.Outcome: CollectionOutcome.Unavailable } failed)
            {
                return failed;
            }
        }

        return new(await changes.ApplyAsync(calendar.Mailbox, new CollectionWrite.Drop(calendar.Id)));
    }

    private static ScheduledWrite Refused(string precondition, string message) =>
        new(new CollectionResult(CollectionOutcome.ConditionFailed)) { Problem = new(precondition, message) };

    private static Meeting? MeetingOf(CollectionItem? item) =>
        item is not null && CalendarObject.Load(item.Data) is { IsScheduled: true } calendar ? new(calendar) : null;

    /// <summary>Tells the two kinds of scheduling object resource from other data (RFC 6638 §3.1).</summary>
    private static Role RoleOf(Meeting? meeting, HashSet<string> own) =>
        meeting is not { Calendar.IsScheduled: true } ? Role.None
        : own.Contains(meeting.Organizer!.Address) ? Role.Organizer
        : meeting.Addresses.Any(own.Contains) ? Role.Attendee
        : Role.None;

    private List<ItipMessage> Change(
        Role role, Meeting? before, Meeting after, HashSet<string> own, ItemCondition condition, SentMessage? deleted)
    {
        var (now, keepsAnswers) = (time.GetUtcNow().UtcDateTime, condition.ScheduleTag is not null);
        return role switch
        {
            Role.Organizer => new OrganizerChange(before, after, own, now) { Deleted = deleted }.Apply(keepsAnswers),
            Role.Attendee when new AttendeeChange(own, now) { Deleted = deleted }.Apply(before, after, keepsAnswers)
                is { } reply => [reply],
            _ => [],
        };
    }

    private List<ItipMessage> Remove(Meeting? meeting, HashSet<string> own, bool sendsReply)
    {
        var now = time.GetUtcNow().UtcDateTime;
        return RoleOf(meeting, own) switch
        {
            Role.Organizer => new OrganizerChange(meeting, null, own, now).Apply(keepsAnswers: false),
            Role.Attendee when sendsReply && new AttendeeChange(own, now).Delete(meeting!) is { } reply => [reply],
            _ => [],
        };
    }

    /// <summary>
    /// Repeats a write if a reply has changed the item in the meantime and the client's condition holds.
    /// </summary>
    private async ValueTask<ScheduledWrite> WriteAsync(
        Collection calendar, string name, ItemCondition condition, CollectionItem? stored,
        Func<CollectionItem?, ValueTask<ScheduledWrite>> write)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (attempt > 0 || stored is { Data: null })
            {
                stored = await store.FindItemAsync(calendar, name, CancellationToken.None);
            }

            if (!condition.HoldsFor(stored))
            {
                return new(new CollectionResult(CollectionOutcome.ConditionFailed));
            }

            try
            {
                var result = await write(stored);
                if (result is not { Problem: null, Result.Outcome: CollectionOutcome.ConditionFailed })
                {
                    return result;
                }
            }
            catch (CalendarLimitException)
            {
                return Refused("max-instances", "The series has too many changed instances to send invitations.");
            }
        }

        return new(new CollectionResult(CollectionOutcome.Unavailable));
    }

    /// <summary>Returns the user's collections, and the meeting's copies in the other calendars.</summary>
    private async ValueTask<(ImmutableArray<Collection>, List<MeetingCopy>)> FindCopiesAsync(
        Collection calendar, string uid)
    {
        var collections = await store.ListAsync(calendar.Mailbox, CancellationToken.None);
        return (collections, await MeetingCopy.FindAsync(
            store, collections.RemoveAll(each => each.Id == calendar.Id), uid, orPlain: false));
    }

    private enum Role
    {
        None,
        Organizer,
        Attendee,
    }
}
