using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;

namespace MailCluster.Calendars.Scheduling;

/// <summary>A scheduling object resource or an iTIP message, with its components by RECURRENCE-ID.</summary>
internal sealed class Meeting
{
    /// <summary>The key of the master component.</summary>
    public static readonly DateTime MasterId = DateTime.MinValue;

    private readonly Dictionary<DateTime, Component?> _derived = [];
    private bool? _isOver;

    public Meeting(CalendarObject calendar)
    {
        Calendar = calendar;
        foreach (var item in calendar.Components)
        {
            Items.TryAdd(calendar.IdOf(item) ?? MasterId, item);
        }

        Organizer = calendar.Components.Select(item => item.Line("ORGANIZER")).FirstOrDefault(line => line is not null);
    }

    public CalendarObject Calendar { get; }

    public SortedDictionary<DateTime, Component> Items { get; } = [];

    public Component? Master => Items.GetValueOrDefault(MasterId);

    public ContentLine? Organizer { get; }

    public bool HasOneOrganizer =>
        Items.Values.All(item => item.Line("ORGANIZER") is not { } line || line.Address == Organizer!.Address);

    /// <summary>The addresses of the organizer and all attendees.</summary>
    public IEnumerable<string> Addresses => Items.Values.SelectMany(item => item.Lines)
        .Where(line => line.Name is "ORGANIZER" or "ATTENDEE").Select(line => line.Address).Distinct();

    /// <summary>Returns the component that describes an instance: its override, or else a copy of the master.</summary>
    public Component? Find(DateTime id) => Items.GetValueOrDefault(id) ?? Derive(id);

    /// <summary>Returns the instance as the master describes it, or null if the series has no such instance.</summary>
    public Component? Derive(DateTime id)
    {
        if (id == MasterId || Master is not { } master)
        {
            return null;
        }

        if (!_derived.TryGetValue(id, out var item))
        {
            Calendar.Recurrence.Budget.Spend(master.Lines.Count / 4);
            _derived[id] = item = Calendar.Recurrence.Series(master, new(id, id)).Where(one => one.Id == id)
                .Select(one => Calendar.ToComponent(one, inUtc: false)).FirstOrDefault();
        }

        return item;
    }

    /// <summary>Adds or replaces a component.</summary>
    public Component Put(DateTime id, Component item)
    {
        if (Items.GetValueOrDefault(id) != item)
        {
            Remove(id);
            Calendar.Root.Add(Items[id] = item);
        }

        return item;
    }

    public void Remove(DateTime id)
    {
        if (Items.Remove(id, out var item))
        {
            Calendar.Root.Remove(item);
        }
    }

    /// <summary>Returns the original starts of the instances that the master's EXDATEs remove.</summary>
    public HashSet<DateTime> Excluded() => Master is null ? [] : Dates(Master, "EXDATE");

    /// <summary>Adds an EXDATE, in the form of the start, to a component that starts a series.</summary>
    public void Exclude(Component master, DateTime id)
    {
        if (Recurrence.StartOf(master) is { } start)
        {
            master.Add((start with { Local = Calendar.ZoneOf(start).ToLocal(id) }).ToLine("EXDATE"));
        }
    }

    /// <summary>Removes these instances from the EXDATEs of a component.</summary>
    public Component Include(Component master, IReadOnlySet<DateTime> ids)
    {
        if (ids.Count > 0 && Recurrence.StartOf(master) is { } start)
        {
            master.Edit("EXDATE", line => line.WithValue(string.Join(',', line.Value.Split(',').Where(value =>
                CalendarTime.Parse(value, line.Parameter("TZID")) is not { } time
                || !ids.Contains(Calendar.ToUtc(Recurrence.InSeries(time, start)))))));
            master.RemoveLines(line => line is { Name: "EXDATE", Value: "" });
        }

        return master;
    }

    /// <summary>Returns the original starts that the RDATEs or EXDATEs of a component name.</summary>
    public HashSet<DateTime> Dates(Component item, string name) => Recurrence.StartOf(item) is not { } start
        ? []
        : [.. Calendar.Recurrence.Dates(item, name).Select(d => Calendar.ToUtc(Recurrence.InSeries(d.Time, start)))];

    /// <summary>Whether the last instance of these components has ended. The master stands for all.</summary>
    public bool IsOver(ICollection<DateTime> ids, DateTime now) => ids.Contains(MasterId)
        ? _isOver ??= HaveEnded(Items.Values, now)
        : HaveEnded(ids.Select(id => Items[id]), now);

    /// <summary>
    /// Returns the DTSTAMP for the next message. It is later than the last one, also within the same second, because
    /// the recipient orders messages by it (RFC 5546 §2.1.5).
    /// </summary>
    public static DateTime NextStamp(Meeting? before, DateTime? last, DateTime now)
    {
        last ??= before?.Items.Values
            .Max(item => CalendarTime.Parse(item.Line("ORGANIZER")?.Parameter(Participants.Sent))?.Local);
        return last is { } sent && sent > now.AddSeconds(-1) && sent < now.AddHours(1) ? sent.AddSeconds(1) : now;
    }

    /// <summary>Notes the DTSTAMP of the last message, or else carries the note over from the stored copy.</summary>
    public void RecordSent(Meeting? before, List<ItipMessage> messages)
    {
        var stamp = messages.Count > 0
            ? CalendarTime.Utc(messages.Max(message => message.Stamp)).ToString()
            : before?.Organizer?.Parameter(Participants.Sent);
        foreach (var item in Items.Values)
        {
            item.Edit("ORGANIZER", line => line.WithParameter(Participants.Sent, stamp));
        }
    }

    /// <summary>Creates an iTIP message of copies of these components, without alarms and personal settings.</summary>
    public Component ToMessage(string method, IEnumerable<Component> items, DateTime now)
    {
        var message = new Component("VCALENDAR").Add("VERSION", "2.0").Add("PRODID", FreeBusy.ProductId)
            .Add("METHOD", method);
        foreach (var zone in Calendar.Root.Children.Where(child => child.Name == "VTIMEZONE"))
        {
            message.Add(zone.Clone());
        }

        foreach (var item in items.Select(item => item.Clone()))
        {
            item.RemoveChildren(child => child.Name == "VALARM");
            item.RemoveLines(line => MeetingProperties.IsPersonal(line.Name));
            item.Set(CalendarTime.Utc(now).ToLine("DTSTAMP")).Set(Organizer!);
            item.Edit("ORGANIZER", ForMail);
            item.Edit("ATTENDEE", ForMail);
            message.Add(item);
        }

        return message;

        static ContentLine ForMail(ContentLine line) =>
            line.Value.StartsWith("mailto:", StringComparison.OrdinalIgnoreCase)
            || !line.Address.Contains('@', StringComparison.Ordinal)
                ? line.WithoutServerParameters()
                : line.WithValue($"mailto:{line.MailAddress}").WithoutServerParameters();
    }

    private bool HaveEnded(IEnumerable<Component> items, DateTime now)
    {
        // This evaluation has a budget of its own.
        var calendar = new CalendarObject(Calendar.Root);
        try
        {
            return items.All(item => Recurrence.StartOf(item) is { } start && Limit(item, start) is var limit
                && !calendar.Recurrence.Of(item, new(limit, DateTime.MaxValue)).Any(one => one.End >= limit));
        }
        catch (CalendarLimitException)
        {
            return false;
        }

        // An overdue task still concerns its attendees for a year. A date or a floating time ends last at UTC-12.
        DateTime Limit(Component item, CalendarTime start) =>
            item.Name == "VTODO" && !item.Has("STATUS", "COMPLETED") && !item.IsCancelled ? now.AddYears(-1)
            : start.IsFloating ? now.AddHours(-12)
            : now;
    }
}

/// <summary>An iTIP message and the addresses that it is sent to.</summary>
/// <param name="Sender">The ORGANIZER or ATTENDEE property of the user who sends it.</param>
internal sealed record ItipMessage(Component Calendar, ContentLine Sender, IReadOnlyList<string> Recipients)
{
    public string Method => Calendar.Text("METHOD")!;

    public DateTime Stamp => Calendar.Children.First(CalendarObject.IsItem).Stamp!.Value;

    /// <summary>The highest SEQUENCE in the message.</summary>
    public int Sequence => Calendar.Children.Max(item => item.Sequence);

    /// <summary>Whether attendees have had this invitation before.</summary>
    public bool IsUpdate { get; init; }
}
