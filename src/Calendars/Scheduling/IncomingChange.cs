using MailCluster.Actors.Scheduling;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;
using static MailCluster.Calendars.Scheduling.Participants;

namespace MailCluster.Calendars.Scheduling;

internal sealed record IncomingOutcome(SchedulingResult Result, string Reason) : InvitationOutcome(Result, Reason)
{
    /// <summary>The meeting to store, if the message is applied.</summary>
    public Meeting? Changed { get; init; }

    /// <summary>Whether only answers have changed, so that the schedule tag stays (RFC 6638 §3.2.10).</summary>
    public bool OnlyAnswers { get; init; }

    /// <summary>What the organizer has cancelled, whether or not the calendar has it.</summary>
    public IReadOnlyList<Cancellation> Cancellations { get; init; } = [];
}

/// <summary>
/// Applies an iTIP message from a verified sender to the recipient's copy (RFC 6638 §4, RFC 5546 §3.2).
/// </summary>
/// <param name="stored">The recipient's object with the same UID. It is edited in place.</param>
/// <param name="sender">The addresses that are proven to be the sender's.</param>
/// <param name="own">The recipient's addresses.</param>
internal sealed class IncomingChange(
    Meeting message, Meeting? stored, IReadOnlySet<string> sender, IReadOnlySet<string> own)
{
    private static readonly IncomingOutcome _outdated =
        new(SchedulingResult.Outdated, "the calendar already has a newer version");

    private static readonly IncomingOutcome _unknown =
        new(SchedulingResult.Unknown, "the calendar has no such event or instance");

    /// <summary>The organizer's earlier cancellations, which may have overtaken this message.</summary>
    public IReadOnlyList<Cancellation> Cancelled { get; init; } = [];

    /// <summary>The reply with which the recipient has declined this meeting by deleting it.</summary>
    public SentMessage? Deleted { get; init; }

    /// <param name="isInvited">Whether an attendee's address leads to the recipient, also through a group.</param>
    public IncomingOutcome Apply(string method, bool isInvited)
    {
        // Exchange and Outlook.com leave ORGANIZER out of a REPLY. The stored event has it.
        var organizer = (message.Organizer ?? (method == "REQUEST" ? null : stored?.Organizer))?.Address;
        if (organizer is null || !message.HasOneOrganizer)
        {
            return organizer is null && method != "REQUEST"
                ? _unknown
                : new(SchedulingResult.Invalid, "the message must name one organizer");
        }

        if (stored is not null && (stored.Calendar.Kind != message.Calendar.Kind || stored.Organizer is null
            || (method == "REPLY" ? !own.Contains(stored.Organizer.Address) : stored.Organizer.Address != organizer)))
        {
            return Unauthorized("the event in the calendar has another organizer");
        }

        return method switch
        {
            "REPLY" => stored is null ? _unknown : Reply(stored),
            _ when !sender.Contains(organizer) => Unauthorized("the sender is not the organizer"),
            _ when own.Contains(organizer) => Unauthorized("the recipient is the organizer"),
            "CANCEL" => Cancel(isInvited),
            _ => isInvited ? Request() : Unauthorized("the recipient is not an attendee"),
        };
    }

    /// <summary>
    /// Takes only the other attendees' answers from a request of <see cref="OrganizerChange.Refresh"/>.
    /// </summary>
    public IncomingOutcome Refresh()
    {
        if (stored?.Organizer?.Address is not { } organizer || !sender.Contains(organizer))
        {
            return _unknown;
        }

        foreach (var (id, item) in message.Items)
        {
            if (stored.Find(id) is { } known && known.Sequence == item.Sequence)
            {
                var answers = item.AttendeesByAddress();
                stored.Put(id, known).Edit("ATTENDEE", line =>
                    !own.Contains(line.Address) && answers.TryGetValue(line.Address, out var current)
                        ? line.WithAnswer(current.Answer)
                        : line);
            }
        }

        return Applied(stored, "answers refreshed") with { OnlyAnswers = true };
    }

    private static IncomingOutcome Unauthorized(string reason) => new(SchedulingResult.Unauthorized, reason);

    private static IncomingOutcome Applied(Meeting meeting, string reason) =>
        new(SchedulingResult.Applied, reason) { Changed = meeting };

    /// <summary>
    /// Orders by SEQUENCE and then by DTSTAMP (RFC 5546 §2.1.5). A later invitation revives a cancelled event with
    /// any SEQUENCE, because an organizer who restores a deleted event has the old number.
    /// </summary>
    private static bool IsOlder(int sequence, DateTime? stamp, Component? known)
    {
        var received = known?.Line("ORGANIZER")?.VersionStamp;
        return known is not null && !(known.IsCancelled && stamp > received)
            && (sequence < known.Sequence || (sequence == known.Sequence && stamp < received));
    }

    private static string StampOf(Component item) => CalendarTime.Utc(item.Stamp ?? DateTime.UnixEpoch).ToString();

    /// <summary>Outlook names an instance of an all-day series by midnight in a time zone.</summary>
    private static DateTime IdIn(Meeting meeting, DateTime id, CalendarTime? written) =>
        meeting.Master is { } master && Recurrence.StartOf(master) is { } start && written is { } time
        && (start.IsDate || time.IsFloating)
            ? meeting.Calendar.ToUtc(Recurrence.InSeries(time, start))
            : id;

    /// <summary>
    /// Whether a message about one instance was sent before the stored version of the whole series, which would have
    /// replaced it. Some programs number instances separately, so both SEQUENCE and DTSTAMP must say so.
    /// </summary>
    private static bool PrecedesSeries(Meeting? meeting, int sequence, DateTime? stamp, bool isCancellation) =>
        meeting?.Master is { } series && stamp < series.Line("ORGANIZER")?.VersionStamp
        && (sequence < series.Sequence || (isCancellation && sequence == series.Sequence));

    /// <summary>The event stays in the calendar, marked as cancelled, so that the user sees what happened.</summary>
    private static IncomingOutcome Cancel(Meeting meeting, Cancellation cancellation)
    {
        var (sequence, stamp) = (cancellation.Sequence, cancellation.Stamp);
        var id = IdIn(meeting, cancellation.Id, cancellation.Written);
        if (IsOlder(sequence, stamp, meeting.Items.GetValueOrDefault(id))
            || (id != Meeting.MasterId && PrecedesSeries(meeting, sequence, stamp, isCancellation: true)))
        {
            return _outdated;
        }

        var targets = meeting.Items.Where(other => cancellation.IsRange && other.Key > id
            && !(other.Value.Line("ORGANIZER")?.ReceivedStamp > stamp)).Select(other => other.Value).ToList();
        if (meeting.Find(id) is { } known)
        {
            known.Edit(
                "RECURRENCE-ID", line => cancellation.IsRange ? line.WithParameter("RANGE", "THISANDFUTURE") : line);
            targets.Add(meeting.Put(id, known));
        }

        foreach (var target in targets)
        {
            target.Set("STATUS", "CANCELLED").SetSequence(Math.Max(sequence, target.Sequence));
            target.Edit("ORGANIZER", line =>
                line.WithParameter(Received, CalendarTime.Utc(stamp ?? DateTime.UnixEpoch).ToString()));
        }

        return targets.Count == 0
            ? _unknown
            : Applied(meeting, id == Meeting.MasterId ? "cancelled" : "instance cancelled");
    }

    private CalendarTime? WrittenId(Component item) =>
        message.Master is null ? CalendarTime.From(item.Line("RECURRENCE-ID")) : null;

    private DateTime IdIn(Meeting meeting, DateTime id, Component item) => IdIn(meeting, id, WrittenId(item));

    private IncomingOutcome Request()
    {
        if (message.Calendar.Kind == "VEVENT" && message.Items.Values.Any(item => item.Line("DTSTART") is null))
        {
            return new(SchedulingResult.Invalid, "the event has no DTSTART");
        }

        if (message.Master is { } series && IsOlder(series.Sequence, series.Stamp, stored?.Master))
        {
            return _outdated;
        }

        var result = stored ?? new(new(new Component("VCALENDAR").Add("VERSION", "2.0")
            .Add(message.Calendar.Root.Line("PRODID") ?? ContentLine.Create("PRODID", FreeBusy.ProductId))));
        var updates = new Dictionary<DateTime, Component>();
        foreach (var (written, item) in message.Items)
        {
            var id = IdIn(result, written, item);
            var known = stored?.Find(id);

            // Outlook and Google number the instances of a series separately.
            var previous = stored?.Items.GetValueOrDefault(id) ?? (known?.IsCancelled == true ? known : null);
            if (!IsOlder(item.Sequence, item.Stamp, previous)
                && !(message.Master is null && PrecedesSeries(stored, item.Sequence, item.Stamp, false)))
            {
                updates[id] = Personalized(item, known);
            }
        }

        if (updates.Count == 0)
        {
            return _outdated;
        }

        KeepDeletedInstances(updates);
        if (updates.Count == 0)
        {
            return _unknown;
        }

        var onlyAnswers = updates.All(update => stored?.Find(update.Key) is { } known
            && message.Fingerprint(update.Value) == stored.Fingerprint(known)
            && message.CompareDates(update.Value, stored, known) == DateChange.None
            && message.Dates(update.Value, "EXDATE").SetEquals(stored.Dates(known, "EXDATE")));
        if (message.Master is not null)
        {
            onlyAnswers &= !DropOverrides(result, updates);
        }

        CopyZones(result);
        foreach (var (id, item) in updates)
        {
            result.Put(id, item);
        }

        return CancelAgain(result) ?? Applied(result, stored is null ? "invitation added" : "invitation changed")
            with { OnlyAnswers = onlyAnswers };
    }

    /// <summary>The instances that the recipient has deleted stay deleted, unless the organizer moves them.</summary>
    private void KeepDeletedInstances(Dictionary<DateTime, Component> updates)
    {
        if (stored?.Master is not { } series || OwnChanges.DatesOf(series) is not { Count: > 0 } deleted)
        {
            return;
        }

        if (updates.TryGetValue(Meeting.MasterId, out var master))
        {
            OwnChanges.KeepDates(message, master, stored, own).ForEach(id => updates.Remove(id));
            return;
        }

        var moved = new HashSet<DateTime>();
        foreach (var id in deleted.Where(updates.ContainsKey))
        {
            _ = OwnChanges.AsksAgain(message, updates[id], stored, series, id, own)
                ? moved.Add(id)
                : updates.Remove(id);
        }

        OwnChanges.SetDates(stored.Include(series, moved), deleted.Except(moved));
    }

    /// <summary>
    /// Applies the cancellations that were sent after this invitation, but arrived before it. Returns null if there
    /// are none.
    /// </summary>
    private IncomingOutcome? CancelAgain(Meeting changed)
    {
        var (meeting, isCancelled) = (new Meeting(new(changed.Calendar.Root)), false);
        foreach (var cancellation in Cancelled)
        {
            var id = IdIn(meeting, cancellation.Id, cancellation.Written);
            if ((meeting.Find(id) ?? (id == Meeting.MasterId ? meeting.Items.Values.First() : null))
                is { IsCancelled: false } known
                && (cancellation.Stamp ?? DateTime.MaxValue, known.Line("ORGANIZER")?.VersionStamp) is var (stamp, sent)
                && (stamp > sent || (stamp == sent && (stored is null || cancellation.Sequence > known.Sequence))))
            {
                isCancelled |= Cancel(meeting, cancellation).Changed is not null;
            }
        }

        return isCancelled ? Applied(meeting, "invitation entered with a cancellation that had arrived earlier") : null;
    }

    /// <summary>
    /// Removes the overrides that a new version of the series lacks. Returns whether any was dropped.
    /// </summary>
    private bool DropOverrides(Meeting result, Dictionary<DateTime, Component> updates)
    {
        var dropped = false;
        foreach (var (id, item) in result.Items.Where(item => !message.Items.ContainsKey(item.Key)).ToList())
        {
            if (result.FollowsSeries(id, OwnChanges.NamesOf(item)) && message.Derive(id) is { } derived)
            {
                // The recipient has made this override, to answer one instance or to set an alarm for it.
                updates[id] = Personalized(derived, item);
            }
            else if (!(item.Line("ORGANIZER")?.ReceivedStamp > message.Master!.Stamp))
            {
                result.Remove(id);
                dropped = true;
            }
        }

        return dropped;
    }

    private void CopyZones(Meeting result)
    {
        var zones = message.Calendar.Root.Children.Where(child => child.Name == "VTIMEZONE").ToList();
        var names = zones.Select(zone => zone.Text("TZID")).ToHashSet();
        result.Calendar.Root.RemoveChildren(child => child.Name == "VTIMEZONE" && names.Contains(child.Text("TZID")));

        // Some clients need the zones before the components that use them.
        var items = result.Items.Values.ToList();
        result.Calendar.Root.RemoveChildren(CalendarObject.IsItem);
        foreach (var child in zones.Select(zone => zone.Clone()).Concat(items))
        {
            result.Calendar.Root.Add(child);
        }
    }

    /// <summary>
    /// Copies a component of the message, with the recipient's own changes. Alarms and the recipient's answer never
    /// come from the sender.
    /// </summary>
    private Component Personalized(Component received, Component? known)
    {
        var item = received.Clone();
        item.RemoveChildren(child => child.Name == "VALARM");
        foreach (var alarm in known?.Children.Where(child => child.Name == "VALARM") ?? [])
        {
            item.Add(alarm.Clone());
        }

        item.Set(message.Organizer!.WithoutServerParameters().WithParameter(Received, StampOf(received))
            .WithParameter(Sent, known?.Line("ORGANIZER")?.Parameter(Sent)));
        var stays = false;
        if (known is not null)
        {
            var isMoved = message.Times(received) != stored!.Times(known);
            OwnChanges.KeepProperties(item, known, isMoved, isDeclined: known.Attendee(own)?.Answer == "DECLINED");
            stays = !known.IsCancelled && !isMoved && message.CompareDates(item, stored!, known) != DateChange.Other;
        }

        // The organizer asks again by raising the SEQUENCE and resetting the answer.
        var answer = stays ? known!.Attendee(own)?.Answer
            : stored is null && received.Sequence <= Deleted?.Sequence ? "DECLINED"
            : null;
        item.Edit("ATTENDEE", line => !own.Contains(line.Address) ? line.WithoutServerParameters()
            : line.WithoutServerParameters().WithAnswer(
                line.Answer == NeedsAction && received.Sequence > known?.Sequence ? NeedsAction
                : answer ?? (line.Answer == "DECLINED" ? line.Answer : NeedsAction)));
        return item;
    }

    private IncomingOutcome Cancel(bool isInvited)
    {
        if (!isInvited && message.Items.Values.Any(item => !item.IsCancelled && item.Line("ATTENDEE") is not null))
        {
            return Unauthorized("the cancellation is for other attendees");
        }

        var cancellations = message.Items.Select(item => new Cancellation(
            item.Key, WrittenId(item.Value), item.Value.Sequence, item.Value.Stamp,
            item.Value.Line("RECURRENCE-ID")?.HasParameter("RANGE", "THISANDFUTURE") ?? true)).ToList();
        var outcome = _unknown;
        foreach (var result in stored is null ? [] : cancellations.Select(each =>
            IsRepeated(stored, each) ? _outdated : Cancel(stored, each)))
        {
            outcome = result.Changed is not null || outcome == _unknown ? result : outcome;
        }

        return outcome with { Cancellations = cancellations };
    }

    /// <summary>
    /// Whether this cancellation has arrived before, and a later invitation has revived the meeting. That invitation
    /// may have a lower SEQUENCE.
    /// </summary>
    private bool IsRepeated(Meeting meeting, Cancellation cancellation) =>
        Cancelled.Any(known => known.Id == cancellation.Id && known.Stamp >= cancellation.Stamp)
        && meeting.Find(IdIn(meeting, cancellation.Id, cancellation.Written))?.Line("ORGANIZER")?.VersionStamp
            > cancellation.Stamp;

    /// <summary>Only the sender's own ATTENDEE line is read, and only its answer is taken.</summary>
    private IncomingOutcome Reply(Meeting meeting)
    {
        var outcome = _unknown;
        foreach (var (written, item) in message.Items)
        {
            var id = IdIn(meeting, written, item);
            var (known, reply) = (meeting.Find(id), item.Attendee(sender));
            var line = reply is null ? null : known?.Attendee(reply.Address);
            var last = id == Meeting.MasterId ? line?.ReceivedStamp : line?.InstanceStamp;
            var refusal = known is null ? _unknown
                : line is null ? Unauthorized("the sender is not the attendee concerned")
                : item.Sequence < known.Sequence || item.Stamp < last ? _outdated
                : null;
            if (refusal is not null)
            {
                outcome = outcome.Changed is null ? refusal : outcome;
                continue;
            }

            var followers = id != Meeting.MasterId ? [] : meeting.Items
                .Where(other => !message.Items.ContainsKey(other.Key) && meeting.FollowsSeries(other.Key)
                    && other.Value.Attendee(line!.Address) is { } same && same.Answer == line!.Answer
                    && same.ReceivedStamp == line!.ReceivedStamp)
                .Select(other => other.Value).ToList();
            var status = item.Line("REQUEST-STATUS")?.Value.Split(';')[0] is [>= '1' and <= '5', '.', _, ..] code
                ? ContentProblem.Excerpt(code)
                : "2.0";
            var answer = ContentProblem.Excerpt(reply!.Answer);
            foreach (var target in followers.Append(meeting.Put(id, known!)))
            {
                target.Edit("ATTENDEE", other => other.Address != reply!.Address ? other : other.WithAnswer(answer)
                    .WithParameter("RSVP", null).WithParameter(ScheduleStatus, status)
                    .WithParameter(Received, StampOf(item)).WithParameter(
                        ReceivedForInstance,
                        id == Meeting.MasterId ? other.Parameter(ReceivedForInstance) : StampOf(item)));
            }

            outcome = Applied(meeting, $"reply {answer} recorded") with { OnlyAnswers = true };
        }

        return outcome;
    }
}
