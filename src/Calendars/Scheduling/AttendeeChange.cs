using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;
using static MailCluster.Calendars.Scheduling.Participants;

namespace MailCluster.Calendars.Scheduling;

/// <summary>Decides which reply an attendee's change sends (RFC 6638 §3.2.2), and edits the new data.</summary>
/// <param name="own">The attendee's addresses.</param>
internal sealed class AttendeeChange(IReadOnlySet<string> own, DateTime now)
{
    private const string Declined = "DECLINED";

    /// <summary>Thunderbird keeps the DTSTAMP of a message that it has applied in this property.</summary>
    private const string AppliedByThunderbird = "X-MOZ-RECEIVED-DTSTAMP";

    /// <summary>The reply that was sent when this meeting was deleted, if it is now stored again.</summary>
    public SentMessage? Deleted { get; init; }

    /// <summary>
    /// Whether the attendee changes what only the organizer may change. An invitation that was not applied by the
    /// server reaches the calendar through the client, so a newer version may change anything.
    /// </summary>
    public static bool IsForbidden(Meeting before, Meeting after) => before.Organizer?.ReceivedStamp is not null
        && (after.Organizer?.Address != before.Organizer.Address
            || after.Items.Any(item => before.Find(item.Key) is { } stored && !IsNewer(item.Value, stored)
                && Differs(after, item.Value, before, stored)));

    /// <param name="keepsAnswers">Whether the client sent If-Schedule-Tag-Match, and may lack recent answers.</param>
    public ItipMessage? Apply(Meeting? before, Meeting after, bool keepsAnswers)
    {
        var isOver = before?.IsOver(before.Items.Keys, now) != false && after.IsOver(after.Items.Keys, now);
        var (answered, isNewSeries) = (new List<Component>(), false);
        foreach (var (id, item) in after.Items)
        {
            var stored = before?.Find(id);
            var forced = Deleted is not null || item.Line("ORGANIZER")?.HasParameter(ForceSend, "REPLY") == true;
            var isUpdate = stored is not null && IsNewer(item, stored)
                && (Differs(after, item, before!, stored) || item.IsCancelled != stored.IsCancelled
                    || IsRevision(after, item, before!, stored));
            var asksAgain = isUpdate && (item.Sequence > stored!.Sequence || Moves(after, item, before!, stored!));
            KeepServerData(item, stored, keepsAnswers && !isUpdate, isUpdate || (stored is null && !isOver));
            if (isUpdate)
            {
                isNewSeries |= id == Meeting.MasterId;
                KeepOwnSettings(item, stored!, keepsAnswer: !asksAgain);
            }
            else if (stored is not null)
            {
                // Some clients raise the number on every save. The organizer's next update would then look outdated.
                item.SetSequence(stored.Sequence);
                OwnChanges.RecordProperties(item, stored);
            }

            var earlier = asksAgain ? null : stored?.Attendee(own);
            if (item.Attendee(own) is { } line && !item.IsCancelled
                && (forced || line.Answer != (earlier?.Answer ?? NeedsAction)))
            {
                answered.Add(item);
            }
        }

        if (isNewSeries)
        {
            OwnChanges.KeepDates(after, after.Master!, before!, own).ForEach(after.Remove);
        }
        else if (before is not null)
        {
            answered.AddRange(ChangeInstances(before, after).Except(answered).ToList());
        }

        var reply = isOver ? null : Reply(after, answered, Meeting.NextStamp(before, Deleted?.Stamp, now));
        after.RecordSent(before, reply is null ? [] : [reply]);
        return reply;
    }

    /// <summary>Deleting an invitation declines it.</summary>
    public ItipMessage? Delete(Meeting before) => before.IsOver(before.Items.Keys, now)
        ? null
        : Reply(before, [.. Decline(before.Items.Values)], Meeting.NextStamp(before, null, now));

    /// <summary>
    /// Returns the DTSTAMP of the organizer's message from which a client has made this component, or null. A client
    /// also sets DTSTAMP when the user edits the stored copy, but that copy has our parameter.
    /// </summary>
    private static DateTime? MessageStamp(Component item) => item.Line("ORGANIZER")?.VersionStamp is null
        ? CalendarTime.From(item.Line(AppliedByThunderbird))?.Local ?? item.Stamp
        : null;

    private static bool IsNewer(Component item, Component stored) => item.Sequence > stored.Sequence
        || (item.Sequence == stored.Sequence && MessageStamp(item) > stored.Line("ORGANIZER")?.VersionStamp);

    private static bool Differs(Meeting after, Component item, Meeting before, Component stored) =>
        Moves(after, item, before, stored) || !MeetingProperties.AreSame("SUMMARY", item, stored)
        || !MeetingProperties.AreSame("LOCATION", item, stored);

    /// <summary>
    /// Whether a higher SEQUENCE comes from a message that leaves the time, title and location as they were. The reply
    /// must have that number. A client that raises it by itself usually edits the copy with our parameters.
    /// </summary>
    private static bool IsRevision(Meeting after, Component item, Meeting before, Component stored) =>
        item.Sequence > stored.Sequence && MessageStamp(item) > stored.Line("ORGANIZER")?.VersionStamp
        && (item.Text("X-MOZ-RECEIVED-SEQUENCE") == item.Text("SEQUENCE")
            || !MeetingProperties.AreSame("DESCRIPTION", item, stored)
            || !item.AttendeesByAddress().Keys.ToHashSet().SetEquals(stored.AttendeesByAddress().Keys)
            || after.CompareDates(item, before, stored) != DateChange.None);

    /// <summary>The attendee may bring back the instances that they have deleted.</summary>
    private static bool Moves(Meeting after, Component item, Meeting before, Component stored) =>
        after.Reschedules(item, before, before.Include(stored.Clone(), OwnChanges.DatesOf(stored)));

    /// <summary>Returns the answers for the instances that the attendee has deleted or brought back.</summary>
    private List<Component> ChangeInstances(Meeting before, Meeting after)
    {
        var (excluded, earlier) = (after.Excluded(), OwnChanges.DatesOf(before.Master));
        var deleted = excluded.Except(before.Excluded()).Where(id => before.Find(id) is not null).ToList();
        OwnChanges.SetDates(after.Master, earlier.Intersect(excluded).Union(deleted));
        return
        [
            .. Decline(deleted.Union(before.Items.Keys.Where(id => after.Find(id) is null)).Select(before.Find)),
            .. earlier.Except(excluded).Select(after.Find).OfType<Component>()
                .Where(item => item.Attendee(own) is not null),
        ];
    }

    /// <summary>Adds what the attendee had set to a version that the client has taken from a message.</summary>
    private void KeepOwnSettings(Component item, Component stored, bool keepsAnswer)
    {
        var names = item.Lines.Select(line => line.Name).ToHashSet();
        foreach (var line in stored.Lines.Where(one => MeetingProperties.IsKept(one.Name) && !names.Contains(one.Name)))
        {
            item.Add(line);
        }

        var hasAlarm = item.Children.Any(child => child.Name == "VALARM");
        foreach (var alarm in stored.Children.Where(child => !hasAlarm && child.Name == "VALARM"))
        {
            item.Add(alarm.Clone());
        }

        if (keepsAnswer && stored.Attendee(own) is { } earlier)
        {
            item.Edit("ATTENDEE", line =>
                own.Contains(line.Address) && line.Answer == NeedsAction ? line.WithAnswer(earlier.Answer) : line);
        }
    }

    /// <param name="isFromMessage">Whether the client has taken this version from a message of the organizer.</param>
    private void KeepServerData(Component item, Component? stored, bool keepsAnswers, bool isFromMessage)
    {
        // A meeting that is stored again after it was deleted brings our parameters along.
        var organizer = (stored ?? item).Line("ORGANIZER");
        var stamp = isFromMessage && MessageStamp(item) is { } sent ? CalendarTime.Utc(sent).ToString() : null;
        var received = organizer?.Parameter(Received);
        item.Edit("ORGANIZER", line => (!line.IsServed ? line : line.WithParameter(ForceSend, null)
                .WithParameter(ScheduleStatus, stored is null ? null : organizer?.Parameter(ScheduleStatus)))
            .WithParameter(Received, received is null ? null : stamp ?? received)
            .WithParameter(Entered, received is null ? stamp ?? organizer?.Parameter(Entered) : null));
        if (keepsAnswers && stored?.AttendeesByAddress() is { } known)
        {
            item.Edit("ATTENDEE", line => !own.Contains(line.Address) && known.TryGetValue(line.Address, out var old)
                ? line.WithAnswer(old.Answer)
                : line);
        }
    }

    private IEnumerable<Component> Decline(IEnumerable<Component?> items)
    {
        foreach (var item in items)
        {
            if (item is { IsCancelled: false } && item.Attendee(own) is { Answer: not Declined } line)
            {
                var copy = item.Clone();
                copy.Replace(line, line.WithAnswer(Declined));
                yield return copy;
            }
        }
    }

    /// <summary>
    /// The reply keeps the title and times, because Google ignores a reply with only the required parts.
    /// </summary>
    private ItipMessage? Reply(Meeting meeting, List<Component> answered, DateTime stamp)
    {
        if (answered.Count == 0 || meeting.Organizer is not { IsServed: true } organizer)
        {
            return null;
        }

        var sender = answered[0].Attendee(own)!;
        var message = meeting.ToMessage("REPLY", answered, stamp);
        foreach (var item in message.Children.Where(CalendarObject.IsItem))
        {
            var line = item.Attendee(own)!;
            item.RemoveLines(other => other.Name is "ATTENDEE" or "DESCRIPTION" or "ATTACH" or "REQUEST-STATUS"
                or ['X', '-', ..]);
            item.Add(line.WithParameter("RSVP", null));
        }

        return new(message, sender, [organizer.Address]);
    }
}
