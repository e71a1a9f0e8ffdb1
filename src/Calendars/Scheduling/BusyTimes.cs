using MailCluster.Actors.Collections;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;

namespace MailCluster.Calendars.Scheduling;

/// <param name="Recipient">The attendee's URI as the request has it.</param>
/// <param name="Status">A REQUEST-STATUS value, such as "2.0;Success".</param>
internal sealed record BusyAnswer(string Recipient, string Status, byte[]? Data = null);

/// <summary>Answers a request for the busy times of users in the same tenant (RFC 6638 §5).</summary>
internal sealed class BusyTimes(
    ICollectionStore store, CalendarUsers users, MailboxOwners owners, CollectionAccess access, TimeProvider time)
{
    private const string Transparency = "{urn:ietf:params:xml:ns:caldav}schedule-calendar-transp";

    /// <summary>The events that one request may read, and the periods that it may return.</summary>
    private const int MaxEvents = 200_000;

    public async ValueTask<(ContentProblem? Problem, List<BusyAnswer> Answers)> AnswerAsync(
        SaslIdentity user, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        if (!CalendarObject.TryParse(data, isMessage: true, out var request, out var problem))
        {
            return (problem, []);
        }

        if (!request.Root.Has("METHOD", "REQUEST") || request.Components is not [{ Name: "VFREEBUSY" } query]
            || query.Line("ORGANIZER") is not { } organizer || query.Line("ATTENDEE") is null
            || request.ToUtc(query.Line("DTSTART")) is not { } start
            || request.ToUtc(query.Line("DTEND")) is not { } end || end <= start)
        {
            return (new("valid-scheduling-message",
                "The data must be a REQUEST with one VFREEBUSY that has ORGANIZER, ATTENDEE, DTSTART and DTEND."), []);
        }

        if (await users.OwnerOfAsync(organizer.Address) != user.Account.Mailbox)
        {
            return (new("valid-organizer", "The organizer is not one of your addresses."), []);
        }

        var (answers, budget) = (new List<BusyAnswer>(), new WorkBudget(MaxEvents));
        foreach (var attendee in query.All("ATTENDEE"))
        {
            // The answer does not show whether an address is hidden, or exists in another tenant.
            if (await users.OwnerOfAsync(attendee.Address) is not { } mailbox
                || await owners.FindAsync(mailbox) is not { } owner || !await access.CanFindAsync(user, owner))
            {
                answers.Add(new(attendee.Value, "3.7;Invalid calendar user"));
                continue;
            }

            try
            {
                budget.Spend(1);
                var busy = await ReadAsync(mailbox, new(start, end), query.Text("X-CALENDARSERVER-MASK-UID"), budget,
                    cancellationToken);
                var reply = busy.ToCalendar(time.GetUtcNow()).Add("METHOD", "REPLY");
                reply.Children[0].Set(query.Line("UID")!).Add(organizer).Add(attendee);
                answers.Add(new(attendee.Value, "2.0;Success", reply.ToBytes()));
            }
            catch (CalendarLimitException)
            {
                answers.Add(new(attendee.Value, "5.1;The time range has too many events"));
            }
        }

        return (null, answers);
    }

    /// <param name="editedUid">The meeting that is being planned, which Apple's clients ask to leave out.</param>
    private async ValueTask<FreeBusy> ReadAsync(
        MailboxId mailbox, TimeRange range, string? editedUid, WorkBudget budget, CancellationToken cancellationToken)
    {
        var busy = new FreeBusy(range);
        var filter = new ItemFilter(null, new(range.Start, TimeSpan.Zero), new(range.End, TimeSpan.Zero));
        foreach (var calendar in (await store.ListAsync(mailbox, cancellationToken)).Where(collection =>
            collection.Kind == CollectionKind.Calendar
            && collection.Properties.GetValueOrDefault(Transparency) != "transparent"))
        {
            var zone = calendar.Properties.TryGetValue(CollectionProperty.TimeZone, out var text)
                ? CalendarZone.FromCalendar(text)
                : null;
            var items = (await store.ListItemsAsync(calendar, filter, cancellationToken)).RemoveAll(item =>
                item.Index.Component is not ("VEVENT" or "VFREEBUSY") || item.Index.Uid == editedUid);
            budget.Spend(items.Length);
            await foreach (var item in store.ReadAsync(calendar, items, cancellationToken))
            {
                var data = CalendarObject.Load(item.Data);
                data.FloatingZone = zone;
                var own = await users.OwnedAsync(mailbox, data.Components.SelectMany(each => each.All("ATTENDEE"))
                    .Where(line => line.Answer != "ACCEPTED").Select(line => line.Address).Distinct());
                var before = busy.Count;
                busy.Add(data, line => own.Contains(line.Address));
                budget.Spend(busy.Count - before);
            }
        }

        return busy;
    }
}
