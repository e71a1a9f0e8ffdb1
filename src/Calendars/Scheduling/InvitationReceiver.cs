using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Calendars.Files;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Calendars.Scheduling;

/// <summary>Applies an iMIP message to its recipient's calendar, and files it in the scheduling inbox.</summary>
internal sealed class InvitationReceiver(
    IBodyStore bodies, ICollectionStore store, CollectionChanges changes, CalendarUsers users, RecipientRoutes routes,
    MailboxQuotas quotas, ICollectionShareStore shares, TimeProvider time) : IInvitationReceiver, IDisposable
{
    /// <summary>Only the start of a larger message is read. Calendar parts come before the attachments.</summary>
    private const int MaxMessageBytes = 8 << 20;

    /// <summary>Passing each answer to each attendee takes quadratic time, so larger meetings go without.</summary>
    private const int MaxRefreshedAttendees = 25;

    private const int MaxAttempts = 8;

    // This bounds the memory and CPU that an invitation to many local users takes at once.
    private readonly SemaphoreSlim _slots = new(4);

    public async ValueTask<InvitationOutcome> ApplyAsync(SpoolRow row)
    {
        await _slots.WaitAsync();
        try
        {
            var data = new byte[Math.Min(row.Octets, MaxMessageBytes)];
            await bodies.ReadAsync(row.Body, 0, data, CancellationToken.None);
            return InvitationMail.Read(data) switch
            {
                (_, null) => new(SchedulingResult.Unsupported, "the message has no calendar part of its own"),
                (null, _) => new(SchedulingResult.Unverified, "the message must have one From address"),
                ({ } from, { } calendar) => await ApplyAsync(row, from, calendar),
            };
        }
        catch (CalendarLimitException)
        {
            return new(SchedulingResult.Invalid, "the series has too many instances");
        }
        finally
        {
            _slots.Release();
        }
    }

    public void Dispose() => _slots.Dispose();

    private async ValueTask<InvitationOutcome> ApplyAsync(SpoolRow row, string from, byte[] data)
    {
        if (!CalendarObject.TryParse(data, isMessage: true, out var calendar, out var problem))
        {
            return new(SchedulingResult.Invalid, $"the calendar part is invalid: {problem.Message}");
        }

        var method = calendar.Root.Text("METHOD")?.Trim().ToUpperInvariant();
        if (method is not ("REQUEST" or "REPLY" or "CANCEL") || calendar.Kind is not ("VEVENT" or "VTODO"))
        {
            return new(SchedulingResult.Unsupported, "the calendar part is not an invitation, reply or cancellation");
        }

        var message = new Meeting(calendar);
        if (message.Addresses.Count() > 2 * CalendarLimits.MaxAttendees || !CollectionPlan.IsValidUid(calendar.Uid))
        {
            return new(SchedulingResult.Invalid, "the calendar part has too many attendees or an invalid UID");
        }

        var sender = await AddressesOfAsync(from, message);
        var isInvited = method != "REPLY" && await IsInvitedAsync(row.Mailbox, message);
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var collections = await store.ListAsync(row.Mailbox, CancellationToken.None);
            var (outcome, write) = await PlanAsync(new(row, data, message, method, sender, isInvited), collections);
            if (write.Writes.IsEmpty)
            {
                return outcome;
            }

            switch ((await changes.ApplyAsync(row.Mailbox, write)).Outcome)
            {
                case CollectionOutcome.Done:
                    return outcome;
                case CollectionOutcome.Unavailable:
                    throw new StoreUnavailableException("The calendar could not be written.");
                case CollectionOutcome.OverQuota or CollectionOutcome.TooMany or CollectionOutcome.TooLarge:
                    return new(SchedulingResult.Failed, "the calendar has no room for the event");
            }
        }

        throw new StoreUnavailableException("The event keeps changing.");
    }

    /// <summary>Applies the message to each copy of the meeting. There are two while a client moves it.</summary>
    private async ValueTask<(IncomingOutcome, CollectionChange)> PlanAsync(
        Arrival arrival, ImmutableArray<Collection> collections)
    {
        var (row, data, message, method, sender, isInvited) = arrival;
        var (notes, isRefresh) =
            (new MeetingNotes(collections, time.GetUtcNow()), SpooledInvitations.IsCalendarOnly(row));
        var copies = await MeetingCopy.FindAsync(store, collections, message.Calendar.Uid, orPlain: true);
        var (write, outcome) = (new CollectionChange([]) { IgnoresQuota = true }, (IncomingOutcome?)null);
        foreach (var copy in copies.DefaultIfEmpty())
        {
            var stored = copy is null ? null : new Meeting(CalendarObject.Load(copy.Item.Data));
            var own = await users.OwnedAsync(row.Mailbox, message.Addresses.Union(stored?.Addresses ?? []));

            // Applying a message may edit the instances that are derived from it, so it is read again each time.
            var change = new IncomingChange(new(CalendarObject.Load(data)), stored, sender, own)
            {
                Cancelled = notes.CancellationsOf(message),
                Deleted = notes.DeletionOf(message),
            };
            var result = isRefresh ? change.Refresh() : change.Apply(method, isInvited);
            outcome = outcome is null || (outcome.Changed is null && result.Changed is not null) ? result : outcome;
            if (result.Changed?.Calendar.Root.ToCrLfBytes() is not { } bytes)
            {
                continue;
            }

            if (!CalendarObject.TryParse(bytes, out var changed, out var problem))
            {
                var reason = $"the changed event would be invalid: {problem.Message}";
                return (new(SchedulingResult.Invalid, reason), new([]));
            }

            var calendar = copy?.Calendar ?? InvitationCalendar.Of(collections, changed.Kind);
            var name = copy?.Item.Name ?? await NewNameAsync(calendar, changed.Uid);
            write = write with
            {
                Writes = write.Writes.Add(new CollectionWrite.Put(calendar.Id, name, bytes, changed.ToIndex())
                {
                    Condition = ItemCondition.Unchanged(copy?.Item),
                    ScheduleTag = result.OnlyAnswers ? ScheduleTagChange.Keep : ScheduleTagChange.Renew,
                    Properties = await PropertiesOfAsync(row.Mailbox, copy?.Item, changed),
                }),
                Mail = method == "REPLY" && write.Writes.IsEmpty
                    ? await RefreshAsync(row.Mailbox, changed, own, sender)
                    : write.Mail,

                // The mail has passed the quota check, and the user must not miss a change to a known meeting.
                IgnoresQuota = write.IgnoresQuota && copy is not null && bytes.Length <= copy.Item.Octets + row.Octets,
            };
        }

        var writes = write.Writes.IsEmpty || isRefresh
            ? write.Writes
            : write.Writes.Add(InboxItem(row, data, message.Calendar));
        return (outcome!, write with { Writes = [.. writes, .. notes.Add(message, outcome!.Cancellations)] });
    }

    /// <summary>A private meeting that reaches a mailbox after its conversion belongs to the team.</summary>
    private async ValueTask<ImmutableDictionary<string, string>?> PropertiesOfAsync(
        MailboxId mailbox, CollectionItem? stored, CalendarObject meeting)
    {
        if (stored is null && PublishedView.IsPrivate(meeting.Root) && await shares.WasPersonalAsync(mailbox))
        {
            return TeamEvents.PropertiesOf(null, isMarked: true);
        }

        return null;
    }

    /// <summary>The name comes from the queue id, so a repeated delivery replaces the item.</summary>
    private static CollectionWrite.Put InboxItem(SpoolRow row, byte[] data, CalendarObject message) =>
        new(Collection.InboxId, $"{row.Body.Value:X}.ics", data, message.ToIndex());

    /// <summary>A local user may send from one of their addresses and be named by another.</summary>
    private async ValueTask<HashSet<string>> AddressesOfAsync(string from, Meeting message)
    {
        var addresses = await users.OwnerOfAsync(from) is { } author
            ? await users.OwnedAsync(author, message.Addresses) : [];
        addresses.Add(from);
        return addresses;
    }

    private async ValueTask<bool> IsInvitedAsync(MailboxId mailbox, Meeting message)
    {
        foreach (var address in message.Items.Values.SelectMany(item => item.AttendeesByAddress().Keys).Distinct())
        {
            if (InvitationMail.IsMailable(address) && (await users.MailboxesOfAsync(address)).Contains(mailbox))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Thunderbird stores an accepted invitation as UID.ics, and fails if it has another name.</summary>
    private async ValueTask<string> NewNameAsync(Collection calendar, string uid) =>
        CollectionPlan.IsValidName($"{uid}.ics")
        && (await store.FindItemsAsync(calendar, [$"{uid}.ics"], CancellationToken.None)).IsEmpty
            ? $"{uid}.ics"
            : $"{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(uid)))}.ics";

    /// <summary>
    /// Passes an answer on to the calendars of the tenant's other attendees. They get no mail for it.
    /// </summary>
    private async ValueTask<ImmutableArray<CollectionMail>> RefreshAsync(
        MailboxId mailbox, CalendarObject calendar, HashSet<string> own, HashSet<string> sender)
    {
        var meeting = new Meeting(calendar);
        if (await users.FindAsync(mailbox) is not { } user)
        {
            return [];
        }

        var colleagues = new List<string>();
        foreach (var address in meeting.Addresses.Except(own).Except(sender))
        {
            if (colleagues.Count <= MaxRefreshedAttendees
                && await users.ColleagueAsync(address, user.Tenant) is not null)
            {
                colleagues.Add(address);
            }
        }

        var outbox = new Outbox(routes, quotas, users, user, time.GetUtcNow());
        if (colleagues.Count is > 0 and <= MaxRefreshedAttendees)
        {
            var change = new OrganizerChange(null, meeting, own, time.GetUtcNow().UtcDateTime);
            await outbox.AddAsync(change.Refresh(colleagues), MessageTraits.CalendarOnly);
        }

        return outbox.Mail;
    }

    /// <param name="Sender">The addresses that are proven to be the sender's.</param>
    private sealed record Arrival(
        SpoolRow Row, byte[] Data, Meeting Message, string Method, HashSet<string> Sender, bool IsInvited);
}
