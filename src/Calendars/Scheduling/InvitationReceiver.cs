using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Calendars.Scheduling;

/// <summary>Applies an iMIP message to its recipient's calendar, and files it in the scheduling inbox.</summary>
internal sealed class InvitationReceiver(
    IBodyStore bodies, ICollectionStore store, CollectionChanges changes, CalendarUsers users, RecipientRoutes routes,
    MailboxQuotas quotas, TimeProvider time) : IInvitationReceiver, IDisposable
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
            var (collection, item) = await FindAsync(row.Mailbox, calendar);
            var stored = item is null ? null : new Meeting(CalendarObject.Load(item.Data));
            var own = await users.OwnedAsync(row.Mailbox, message.Addresses.Union(stored?.Addresses ?? []));

            // Applying a message may edit the instances that are derived from it, so each attempt reads it again.
            var change = new IncomingChange(new(CalendarObject.Load(data)), stored, sender, own);
            var outcome = SpooledInvitations.IsCalendarOnly(row) ? change.Refresh() : change.Apply(method, isInvited);
            if (outcome.Changed is not { } changed)
            {
                return outcome;
            }

            var bytes = changed.Calendar.Root.ToBytes();
            if (!CalendarObject.TryParse(bytes, out var result, out problem))
            {
                return new(SchedulingResult.Invalid, $"the changed event would be invalid: {problem.Message}");
            }

            var name = item?.Name ?? await NewNameAsync(collection, result.Uid);
            var put = new CollectionWrite.Put(collection.Id, name, bytes, result.ToIndex())
            {
                Condition = ItemCondition.Unchanged(item),
                ScheduleTag = outcome.OnlyAnswers ? ScheduleTagChange.Keep : ScheduleTagChange.Renew,
            };
            var write = new CollectionChange(
                SpooledInvitations.IsCalendarOnly(row) ? [put] : [put, InboxItem(row, data, calendar)])
            {
                Mail = method == "REPLY" ? await RefreshAsync(row.Mailbox, result, own, sender) : [],

                // The mail has passed the quota check, and the user must not miss a change to a known meeting.
                IgnoresQuota = item is not null && bytes.Length <= item.Octets + row.Octets,
            };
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

    /// <summary>Returns the item with this UID and its calendar, or else the default calendar.</summary>
    private async ValueTask<(Collection Calendar, CollectionItem? Item)> FindAsync(
        MailboxId mailbox, CalendarObject message)
    {
        var calendars = (await store.ListAsync(mailbox, CancellationToken.None))
            .Where(collection => collection.Kind == CollectionKind.Calendar).ToDictionary(collection => collection.Id);
        var found = (await store.FindByUidAsync(mailbox, [message.Uid], CancellationToken.None))
            .Where(each => calendars.ContainsKey(each.Collection))
            .MinBy(each => (each.ScheduleTag is null, each.Collection));
        var calendar = calendars[found?.Collection ?? Collection.DefaultCalendarId];
        var item = found is null ? null : await store.FindItemAsync(calendar, found.Name, CancellationToken.None);
        return (calendar, item);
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

        var outbox = new Outbox(routes, quotas, user, time.GetUtcNow());
        if (colleagues.Count is > 0 and <= MaxRefreshedAttendees)
        {
            var change = new OrganizerChange(null, meeting, own, time.GetUtcNow().UtcDateTime);
            await outbox.AddAsync(change.Refresh(colleagues), MessageTraits.CalendarOnly);
        }

        return outbox.Mail;
    }
}
