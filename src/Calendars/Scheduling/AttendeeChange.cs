using static MailCluster.Calendars.Scheduling.Participants;

namespace MailCluster.Calendars.Scheduling;

/// <summary>Decides which reply an attendee's change sends (RFC 6638 §3.2.2), and edits the new data.</summary>
/// <param name="own">The attendee's addresses.</param>
internal sealed class AttendeeChange(IReadOnlySet<string> own, DateTime now)
{
    private const string Declined = "DECLINED";

    /// <summary>
    /// Whether the attendee changes what only the organizer may change. An invitation that was not applied by the
    /// server reaches the calendar through the client, so a higher SEQUENCE may change anything.
    /// </summary>
    public static bool IsForbidden(Meeting before, Meeting after) => before.Organizer?.ReceivedStamp is not null
        && (after.Organizer?.Address != before.Organizer.Address
            || after.Items.Any(item => before.Find(item.Key) is { } stored && item.Value.Sequence <= stored.Sequence
                && Differs(after, item.Value, before, stored)));

    /// <param name="keepsAnswers">Whether the client sent If-Schedule-Tag-Match, and may lack recent answers.</param>
    public ItipMessage? Apply(Meeting? before, Meeting after, bool keepsAnswers)
    {
        var answered = new List<Component>();
        foreach (var (id, item) in after.Items)
        {
            var stored = before?.Find(id);
            var forced = item.Line("ORGANIZER")?.HasParameter(ForceSend, "REPLY") == true;
            var isUpdate = stored is not null && item.Sequence > stored.Sequence
                && Differs(after, item, before!, stored);
            KeepServerData(item, stored, keepsAnswers && !isUpdate);
            if (stored is not null && !isUpdate)
            {
                // Some clients raise the number on every save. The organizer's next update would then look outdated.
                item.SetSequence(stored.Sequence);
            }

            var earlier = isUpdate ? null : stored?.Attendee(own);
            if (item.Attendee(own) is { } line && (forced || line.Answer != (earlier?.Answer ?? NeedsAction)))
            {
                answered.Add(item);
            }
        }

        if (before is not null)
        {
            var removed = after.Excluded().Except(before.Excluded())
                .Union(before.Items.Keys.Where(id => after.Find(id) is null));
            answered.AddRange(Decline(removed.Select(before.Find)));
        }

        return Reply(after, answered);
    }

    /// <summary>Deleting an invitation declines it.</summary>
    public ItipMessage? Delete(Meeting before) => Reply(before, [.. Decline(before.Items.Values)]);

    private static bool Differs(Meeting after, Component item, Meeting before, Component stored) =>
        after.Reschedules(item, before, stored) || Text(item, "SUMMARY") != Text(stored, "SUMMARY")
        || Text(item, "LOCATION") != Text(stored, "LOCATION");

    private static string Text(Component item, string name) => item.Text(name)?.Trim() ?? "";

    private void KeepServerData(Component item, Component? stored, bool keepsAnswers)
    {
        var organizer = stored?.Line("ORGANIZER");
        item.Edit("ORGANIZER", line => !line.IsServed ? line : line.WithParameter(ForceSend, null)
            .WithParameter(ScheduleStatus, organizer?.Parameter(ScheduleStatus))
            .WithParameter(Received, organizer?.Parameter(Received)));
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
    private ItipMessage? Reply(Meeting meeting, List<Component> answered)
    {
        if (answered.Count == 0 || meeting.Organizer is not { IsServed: true } organizer)
        {
            return null;
        }

        var sender = answered[0].Attendee(own)!;
        var message = meeting.ToMessage("REPLY", answered, now);
        foreach (var item in message.Children.Where(CalendarObject.IsItem))
        {
            var line = item.Attendee(own)!;
            item.RemoveLines(other => other.Name is "ATTENDEE" or "DESCRIPTION" or "ATTACH" or "CATEGORIES"
                or "REQUEST-STATUS" or ['X', '-', ..]);
            item.Add(line.WithParameter("RSVP", null));
        }

        return new(message, sender, [organizer.Address]);
    }
}
