using MailCluster.Calendars.Content;
using static MailCluster.Calendars.Scheduling.Participants;

namespace MailCluster.Calendars.Scheduling;

/// <summary>Decides which messages an organizer's change sends (RFC 6638 §3.2.1), and edits the new data.</summary>
/// <param name="before">The stored meeting, or null if it is new.</param>
/// <param name="after">The meeting to store, or null if it is deleted.</param>
/// <param name="own">The organizer's addresses.</param>
internal sealed class OrganizerChange(Meeting? before, Meeting? after, IReadOnlySet<string> own, DateTime now)
{
    /// <summary>The size of all messages of one change. Attendees of the same instances share a message.</summary>
    private const int MaxMessageBytes = 16 << 20;

    private readonly HashSet<string> _forced = [];
    private readonly Dictionary<Component, string?> _fingerprints = [];
    private long _bytes;
    private bool? _hasSameDates;

    /// <summary>The last message that was sent when this meeting was deleted, if it is now stored again.</summary>
    public SentMessage? Deleted { get; init; }

    private DateTime Stamp => field == default ? field = Meeting.NextStamp(before, Deleted?.Stamp, now) : field;

    private bool HasSameDates =>
        _hasSameDates ??= after!.CompareDates(after!.Master!, before!, before!.Master!) == DateChange.None;

    /// <param name="keepsAnswers">Whether the client sent If-Schedule-Tag-Match, and may lack recent replies.</param>
    /// <exception cref="CalendarLimitException">The messages would be too large.</exception>
    public List<ItipMessage> Apply(bool keepsAnswers)
    {
        if (keepsAnswers && before is not null && after is not null)
        {
            RestoreAnsweredInstances(before, after);
        }

        foreach (var (id, item) in after?.Items ?? [])
        {
            Update(item, before?.Find(id), keepsAnswers);
        }

        var (earlier, later) = (Invited(before), Invited(after));
        var messages = new List<ItipMessage>();
        foreach (var group in earlier.Concat(later).Select(attendee => attendee.Key).Distinct().GroupBy(address =>
            (Key(earlier[address]), Key(later[address]), _forced.Contains(address))))
        {
            var address = group.First();
            messages.AddRange(MessagesFor([.. group], [.. earlier[address]], [.. later[address]]));
        }

        after?.RecordSent(before, messages);
        return messages;

        static string Key(IEnumerable<DateTime> ids) => string.Join(',', ids.Select(id => id.Ticks));
    }

    /// <summary>Creates requests that pass the current answers on to these attendees (RFC 6638 §4.2).</summary>
    public List<ItipMessage> Refresh(IEnumerable<string> addresses)
    {
        var invited = Invited(after);
        return
        [
            .. addresses.Where(invited.Contains).GroupBy(address => string.Join(',', invited[address]))
                .Select(group => Request([.. group], [.. invited[group.First()]], now)),
        ];
    }

    /// <summary>
    /// Adds the overrides that replies to single instances have created since the client read the event.
    /// </summary>
    private static void RestoreAnsweredInstances(Meeting before, Meeting after)
    {
        foreach (var id in before.Items.Keys.Where(id => !after.Items.ContainsKey(id) && before.FollowsSeries(id)))
        {
            if (after.Derive(id) is { } item && !after.Reschedules(item, before, before.Items[id]))
            {
                after.Put(id, item);
            }
        }
    }

    /// <summary>Returns the instances to which the server invites each address.</summary>
    private ILookup<string, DateTime> Invited(Meeting? meeting) => (meeting?.Items ?? [])
        .SelectMany(item => item.Value.All("ATTENDEE").Where(line => line.IsServed).Select(line => line.Address)
            .Distinct().Where(address => !own.Contains(address)).Select(address => (address, item.Key)))
        .ToLookup(pair => pair.address, pair => pair.Key);

    private void Update(Component item, Component? stored, bool keepsAnswers)
    {
        // The attendees of a cancelled meeting have to answer again if it takes place after all.
        var moved = stored is null
            ? Deleted is not null
            : after!.Reschedules(item, before!, stored) || (stored.IsCancelled && !item.IsCancelled);
        var (known, isForced) = (stored?.AttendeesByAddress() ?? [], false);
        item.Edit("ATTENDEE", line =>
        {
            if (!line.IsServed || own.Contains(line.Address))
            {
                return line;
            }

            var old = known.GetValueOrDefault(line.Address);
            var answer = moved ? NeedsAction : keepsAnswers && old is not null ? old.Answer : line.Answer;
            if (line.HasParameter(ForceSend, "REQUEST")
                || (answer == NeedsAction && old is { Answer: not NeedsAction }))
            {
                _forced.Add(line.Address);
                isForced = true;
            }

            return line.WithAnswer(answer).WithParameter(ForceSend, null)
                .WithParameter(ScheduleStatus, old?.Parameter(ScheduleStatus))
                .WithParameter(Received, moved ? null : old?.Parameter(Received))
                .WithParameter(ReceivedForInstance, moved ? null : old?.Parameter(ReceivedForInstance));
        });
        if (stored is null)
        {
            item.SetSequence(Math.Max(item.Sequence, (Deleted?.Sequence ?? -1) + 1));
        }
        else if (!moved && !isForced && item.All("ATTENDEE").All(line => line.IsServed) && IsUnchanged(item, stored))
        {
            // Some clients raise the number on every save. No mail announces it, so replies would look outdated.
            item.SetSequence(stored.Sequence);
        }
        else
        {
            // A CANCEL raises the number too (RFC 5546 §2.1.4), so that a later invitation does not have a lower one.
            var attendees = item.AttendeesByAddress();
            var raises = moved || (item.IsCancelled && !stored.IsCancelled) || known.Values.Any(line =>
                line.IsServed && !own.Contains(line.Address) && !attendees.ContainsKey(line.Address));
            item.SetSequence(Math.Max(item.Sequence, stored.Sequence + (raises ? 1 : 0)));
        }
    }

    private bool IsUnchanged(Component item, Component stored) =>
        after!.Fingerprint(item) == before!.Fingerprint(stored) && (item != after!.Master || HasSameDates);

    private List<ItipMessage> MessagesFor(List<string> to, HashSet<DateTime> earlier, HashSet<DateTime> later)
    {
        if (before?.IsOver(earlier, now) != false && after?.IsOver(later, now) != false)
        {
            return [];
        }

        if (later.All(id => after!.Items[id].IsCancelled))
        {
            var open = earlier.Where(id => !before!.Items[id].IsCancelled).ToList();
            return open.Count == 0 ? [] : [Cancel(to, open, endsForAll: after is null || later.Count > 0)];
        }

        // An attendee of the series loses the instances that are newly excluded. Others lose their own instances.
        var staysInSeries = earlier.Contains(Meeting.MasterId) && later.Contains(Meeting.MasterId);
        HashSet<DateTime> lost = staysInSeries
            ? [.. Missing(after!, later).Except(Missing(before!, earlier)).Where(id => before!.Find(id) is not null)]
            : later.Contains(Meeting.MasterId) ? [] : [.. earlier.Except(later)];
        var isSame = !_forced.Contains(to[0]) && earlier.Count > 0
            && View(before!, earlier.Except(lost)).SequenceEqual(View(after!, later))
            && (!staysInSeries || (HasSameDates
                && Missing(before!, earlier).Except(Missing(after!, later)).All(id => after!.Find(id) is null)));
        var messages = new List<ItipMessage>();
        if (lost.Count > 0 && (isSame || !staysInSeries))
        {
            messages.Add(Cancel(to, lost, endsForAll: lost.All(id => after!.Find(id) is null)));
        }

        if (!isSame || (lost.Contains(Meeting.MasterId) && later.Count > 0))
        {
            // The request is newer than the cancellation, in whichever order they arrive.
            messages.Add(Request(to, later, Stamp.AddSeconds(messages.Count)) with { IsUpdate = earlier.Count > 0 });
        }

        return messages;
    }

    /// <summary>Returns the instances of the series that do not take place for an attendee.</summary>
    private static HashSet<DateTime> Missing(Meeting meeting, HashSet<DateTime> invited) =>
        [.. meeting.Excluded(), .. meeting.Items.Keys.Where(id => !invited.Contains(id))];

    private IEnumerable<(DateTime, string)> View(Meeting meeting, IEnumerable<DateTime> ids)
    {
        var inSeries = ids.Contains(Meeting.MasterId);
        foreach (var id in ids.Order())
        {
            var item = meeting.Items[id];
            if (!_fingerprints.TryGetValue(item, out var print))
            {
                _fingerprints[item] = print = meeting.FollowsSeries(id) ? null : meeting.Fingerprint(item);
            }

            if (print is not null || !inSeries)
            {
                yield return (id, print ?? meeting.Fingerprint(item));
            }
        }
    }

    /// <summary>An attendee learns nothing about instances to which they are not invited (RFC 6638 §3.2.6).</summary>
    private ItipMessage Request(List<string> to, HashSet<DateTime> ids, DateTime stamp)
    {
        var items = ids.Order().Select(id => after!.Items[id].Clone()).ToList();
        foreach (var id in ids.Contains(Meeting.MasterId) ? after!.Items.Keys.Except(ids) : [])
        {
            after!.Exclude(items[0], id);
        }

        return Counted(new(after!.ToMessage("REQUEST", items, stamp), after.Organizer!, to));
    }

    /// <param name="endsForAll">False if only these attendees are removed (RFC 5546 §3.2.5).</param>
    private ItipMessage Cancel(List<string> to, ICollection<DateTime> ids, bool endsForAll)
    {
        var (items, recipients) = (new List<Component>(), to.ToHashSet());
        foreach (var id in ids.Contains(Meeting.MasterId) ? [Meeting.MasterId] : ids.Order().ToList())
        {
            var item = before!.Find(id)!.Clone();
            item.SetSequence(Math.Max(item.Sequence + 1, after?.Items.GetValueOrDefault(id)?.Sequence ?? 0));
            item.RemoveLines(line => line.Name == "STATUS"
                || (!endsForAll && line.Name == "ATTENDEE" && !recipients.Contains(line.Address)));
            items.Add(endsForAll ? item.Add("STATUS", "CANCELLED") : item);
        }

        return Counted(new(before!.ToMessage("CANCEL", items, Stamp), before.Organizer!, to));
    }

    private ItipMessage Counted(ItipMessage message) =>
        (_bytes += message.Calendar.Size) > MaxMessageBytes ? throw new CalendarLimitException() : message;
}
