using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Calendars.Scheduling;

/// <summary>A scheduling object resource or an iTIP message, with its components by RECURRENCE-ID.</summary>
internal sealed class Meeting
{
    /// <summary>The key of the master component.</summary>
    public static readonly DateTime MasterId = DateTime.MinValue;

    private readonly Dictionary<DateTime, Component?> _derived = [];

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

    /// <summary>
    /// Whether a component has other times than the earlier one, or more instances (RFC 6638 §3.2.8).
    /// </summary>
    public bool Reschedules(Component item, Meeting earlier, Component before) =>
        Times(item) != earlier.Times(before) || !Shortens(item.Text("RRULE"), before.Text("RRULE"))
        || !Dates(item, "RDATE").IsSubsetOf(earlier.Dates(before, "RDATE"))
        || !Dates(item, "EXDATE").IsSupersetOf(earlier.Dates(before, "EXDATE"));

    /// <summary>Whether an override differs from the series only in answers and personal settings.</summary>
    public bool FollowsSeries(DateTime id) =>
        Derive(id) is { } derived && Fingerprint(derived) == Fingerprint(Items[id]);

    /// <summary>
    /// Hashes what the attendees see of a component. It leaves out answers, EXDATE and personal settings, and does
    /// not depend on the order of lines or on the way in which times are written.
    /// </summary>
    public string Fingerprint(Component item)
    {
        var lines = item.Lines.Select(line => line.Name switch
        {
            "DTSTAMP" or "CREATED" or "LAST-MODIFIED" or "TRANSP" or "EXDATE" or "RECURRENCE-ID" or "SEQUENCE"
                or "DTSTART" or "DTEND" or "DUE" or "DURATION" or ['X', '-', ..] => null,
            "ORGANIZER" or "ATTENDEE" => $"{line.Name}:{line.Address}",
            "RRULE" => string.Join(';', Parts(line.Value)),
            _ => $"{line.Name}:{line.Text}",
        });
        var text = string.Join('\n', lines.OfType<string>().Order(StringComparer.Ordinal).Append(Times(item)));
        return Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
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
            item.RemoveLines(line => line.Name.StartsWith("X-MOZ-", StringComparison.Ordinal));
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

    private static IEnumerable<string> Parts(string rule) => rule.ToUpperInvariant()
        .Split(';', StringSplitOptions.RemoveEmptyEntries).Except(["INTERVAL=1", "WKST=MO"])
        .Order(StringComparer.Ordinal);

    /// <summary>Whether a rule is the same as before, or only ends earlier.</summary>
    private static bool Shortens(string? rule, string? before)
    {
        if (rule is null || before is null)
        {
            return rule is null;
        }

        var (now, then) = (RepeatRule.Parse(rule), RepeatRule.Parse(before));
        return Pattern(rule).SequenceEqual(Pattern(before))
            && (then?.Count is null || now?.Count <= then.Count || now?.Until is not null)
            && (then?.Until is null || now?.Until?.Local <= then.Until.Value.Local);

        static IEnumerable<string> Pattern(string rule) =>
            Parts(rule).Where(part => part.Split('=')[0] is not ("UNTIL" or "COUNT"));
    }

    private string Times(Component item) =>
        Recurrence.StartOf(item) is { } start && Calendar.Recurrence.At(item, start, null) is var instance
            ? FreeBusy.Format(new(instance.Start, instance.End))
            : "";

    private HashSet<DateTime> Dates(Component item, string name) => Recurrence.StartOf(item) is not { } start
        ? []
        : [.. Calendar.Recurrence.Dates(item, name).Select(d => Calendar.ToUtc(Recurrence.InSeries(d.Time, start)))];
}

/// <summary>An iTIP message and the addresses that it is sent to.</summary>
/// <param name="Sender">The ORGANIZER or ATTENDEE property of the user who sends it.</param>
internal sealed record ItipMessage(Component Calendar, ContentLine Sender, IReadOnlyList<string> Recipients)
{
    public string Method => Calendar.Text("METHOD")!;

    /// <summary>Whether attendees have had this invitation before.</summary>
    public bool IsUpdate { get; init; }
}
