using MailCluster.Actors.Scheduling;
using static MailCluster.Calendars.Scheduling.Participants;

namespace MailCluster.Calendars.Scheduling;

internal sealed record IncomingOutcome(SchedulingResult Result, string Reason) : InvitationOutcome(Result, Reason)
{
    /// <summary>The meeting to store, if the message is applied.</summary>
    public Meeting? Changed { get; init; }

    /// <summary>Whether only answers have changed, so that the schedule tag stays (RFC 6638 §3.2.10).</summary>
    public bool OnlyAnswers { get; init; }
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

    /// <param name="isInvited">Whether an attendee's address leads to the recipient, also through a group.</param>
    public IncomingOutcome Apply(string method, bool isInvited)
    {
        if (message.Organizer?.Address is not { } organizer || !message.HasOneOrganizer)
        {
            return new(SchedulingResult.Invalid, "the message must name one organizer");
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
            "CANCEL" => stored is null ? _unknown : Cancel(stored, isInvited),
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
    private static bool IsOlder(Component item, Component? known)
    {
        var received = known?.Line("ORGANIZER")?.ReceivedStamp;
        return known is not null && !(known.IsCancelled && item.Stamp > received)
            && (item.Sequence < known.Sequence || (item.Sequence == known.Sequence && item.Stamp < received));
    }

    private static string StampOf(Component item) => CalendarTime.Utc(item.Stamp ?? DateTime.UnixEpoch).ToString();

    /// <summary>
    /// Whether a message about one instance was sent before the stored version of the whole series, which would have
    /// replaced it. Some programs number instances separately, so both SEQUENCE and DTSTAMP must say so.
    /// </summary>
    private bool PrecedesSeries(Component item, bool isCancellation) =>
        message.Master is null && stored?.Master is { } series && item.Stamp < series.Line("ORGANIZER")?.ReceivedStamp
        && (item.Sequence < series.Sequence || (isCancellation && item.Sequence == series.Sequence));

    /// <summary>Outlook names an instance of an all-day series by midnight in a time zone.</summary>
    private DateTime IdIn(Meeting meeting, DateTime id, Component item) =>
        meeting.Master is { } master && Recurrence.StartOf(master) is { } start
        && CalendarTime.From(item.Line("RECURRENCE-ID")) is { } written && (start.IsDate || written.IsFloating)
        && message.Master is null
            ? meeting.Calendar.ToUtc(Recurrence.InSeries(written, start))
            : id;

    private IncomingOutcome Request()
    {
        if (message.Calendar.Kind == "VEVENT" && message.Items.Values.Any(item => item.Line("DTSTART") is null))
        {
            return new(SchedulingResult.Invalid, "the event has no DTSTART");
        }

        if (message.Master is { } series && IsOlder(series, stored?.Master))
        {
            return _outdated;
        }

        var result = stored ?? new(new(new Component("VCALENDAR").Add("VERSION", "2.0")
            .Add(message.Calendar.Root.Line("PRODID") ?? ContentLine.Create("PRODID", FreeBusy.ProductId))));
        var updates = new Dictionary<DateTime, Component>();
        var onlyAnswers = stored is not null;
        foreach (var (written, item) in message.Items)
        {
            var id = IdIn(result, written, item);
            var known = stored?.Find(id);

            // Outlook and Google number the instances of a series separately.
            if (!IsOlder(item, stored?.Items.GetValueOrDefault(id) ?? (known?.IsCancelled == true ? known : null))
                && !PrecedesSeries(item, isCancellation: false))
            {
                onlyAnswers &= known is not null && message.Fingerprint(item) == result.Fingerprint(known);
                updates[id] = Personalized(item, known);
            }
        }

        if (updates.Count == 0)
        {
            return _outdated;
        }

        if (message.Master is not null)
        {
            onlyAnswers &= message.Excluded().IsSubsetOf(result.Excluded());
            onlyAnswers &= !DropOverrides(result, updates);
        }

        CopyZones(result);
        foreach (var (id, item) in updates)
        {
            result.Put(id, item);
        }

        return Applied(result, stored is null ? "invitation added" : "invitation changed")
            with { OnlyAnswers = onlyAnswers };
    }

    /// <summary>
    /// Removes the overrides that a new version of the series lacks. Returns whether any was dropped.
    /// </summary>
    private bool DropOverrides(Meeting result, Dictionary<DateTime, Component> updates)
    {
        var dropped = false;
        foreach (var (id, item) in result.Items.Where(item => !message.Items.ContainsKey(item.Key)).ToList())
        {
            if (result.FollowsSeries(id) && message.Derive(id) is { } derived)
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
    /// Copies a component of the message. Alarms and the recipient's answer never come from the sender.
    /// </summary>
    private Component Personalized(Component received, Component? known)
    {
        var item = received.Clone();
        item.RemoveChildren(child => child.Name == "VALARM");
        foreach (var alarm in known?.Children.Where(child => child.Name == "VALARM") ?? [])
        {
            item.Add(alarm.Clone());
        }

        var stays = known is { IsCancelled: false } && !message.Reschedules(WithoutExclusions(received), stored!,
            WithoutExclusions(known));
        foreach (var line in stays ? known!.Lines : [])
        {
            _ = line.Name is "TRANSP" or "COMPLETED" or "PERCENT-COMPLETE" or "X-MOZ-LASTACK" ? item.Set(line) : null;
        }

        // The organizer asks again by raising the SEQUENCE and resetting the answer.
        var answer = stays ? known!.Attendee(own)?.Answer : null;
        item.Edit("ATTENDEE", line => !own.Contains(line.Address) ? line.WithoutServerParameters()
            : line.WithoutServerParameters().WithAnswer(
                line.Answer == NeedsAction && received.Sequence > known?.Sequence ? NeedsAction
                : answer ?? (line.Answer == "DECLINED" ? line.Answer : NeedsAction)));
        return item.Set(message.Organizer!.WithoutServerParameters().WithParameter(Received, StampOf(received)));

        // The recipient may have excluded instances, which the organizer's version still has.
        static Component WithoutExclusions(Component item)
        {
            var copy = item.Clone();
            copy.Remove("EXDATE");
            return copy;
        }
    }

    /// <summary>
    /// The event stays in the calendar, marked as cancelled, so that the user sees what has happened.
    /// </summary>
    private IncomingOutcome Cancel(Meeting meeting, bool isInvited)
    {
        if (!isInvited && message.Items.Values.Any(item => !item.IsCancelled && item.Line("ATTENDEE") is not null))
        {
            return Unauthorized("the cancellation is for other attendees");
        }

        var outcome = _unknown;
        foreach (var (written, item) in message.Items)
        {
            var id = IdIn(meeting, written, item);
            var known = meeting.Find(id);
            if (IsOlder(item, meeting.Items.GetValueOrDefault(id)) || PrecedesSeries(item, isCancellation: true))
            {
                outcome = outcome.Changed is null ? _outdated : outcome;
                continue;
            }

            var isRange = id == Meeting.MasterId || item.Line("RECURRENCE-ID")!.HasParameter("RANGE", "THISANDFUTURE");
            var targets = meeting.Items.Where(other => isRange && other.Key > id
                && !(other.Value.Line("ORGANIZER")?.ReceivedStamp > item.Stamp)).Select(other => other.Value).ToList();
            if (known is not null)
            {
                known.Edit("RECURRENCE-ID", line => isRange ? line.WithParameter("RANGE", "THISANDFUTURE") : line);
                targets.Add(meeting.Put(id, known));
            }

            foreach (var target in targets)
            {
                target.Set("STATUS", "CANCELLED").SetSequence(Math.Max(item.Sequence, target.Sequence));
                target.Edit("ORGANIZER", line => line.WithParameter(Received, StampOf(item)));
                outcome = Applied(meeting, id == Meeting.MasterId ? "cancelled" : "instance cancelled");
            }
        }

        return outcome;
    }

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
