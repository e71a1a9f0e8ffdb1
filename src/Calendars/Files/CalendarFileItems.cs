using System.Globalization;
using MailCluster.Actors.Collections;
using MailCluster.Calendars.Content;

namespace MailCluster.Calendars.Files;

/// <summary>
/// Turns the components of a file into calendar object resources (RFC 4791 §4.1): one for each UID, with its changed
/// instances and the time zones that it uses.
/// </summary>
internal sealed class CalendarFileItems(FileSections file, LineCleaner cleaner)
{
    /// <summary>Each zone is also listed without a calendar, for the calendars of the file that lack it.</summary>
    private readonly Dictionary<(FileCalendar? Calendar, string Id), FileSection> _zones = [];
    private (FileSection Section, Component Zone)? _lastZone;
    private (FileCalendar? Calendar, Component Header) _lastHeader = (null, new Component("VCALENDAR"));

    public IEnumerable<FileItem> Read()
    {
        var series = new OrderedDictionary<string, List<FileSection>>();
        foreach (var section in file.All.Where(static section => section.Name != "VCARD"))
        {
            var component = cleaner.Clean(section.Parse(), out var problem);
            if (section.Name == "VTIMEZONE")
            {
                // An item whose zone is broken is skipped, unless the zone's name is known.
                if (problem is null && component.Text("TZID")?.ToUpperInvariant() is { } id)
                {
                    _zones.TryAdd((section.Calendar, id), section);
                    _zones.TryAdd((null, id), section);
                }
            }
            else if ((section.Problem ?? problem ?? Unsupported(section, component)) is { } reason)
            {
                yield return Describe(component, section) with { Problem = reason };
            }
            else if (UidOf(component) is var uid && !series.TryAdd(uid, [section]))
            {
                series[uid].Add(section);
            }
        }

        foreach (var item in series.SelectMany(each => Assemble(each.Key, each.Value)))
        {
            yield return item;
        }
    }

    public static int SequenceOf(Component component) =>
        int.TryParse(component.Text("SEQUENCE"), CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>Whether the components of a calendar with this METHOD are entries that can be stored.</summary>
    public static bool HasEntries(Component calendar) =>
        calendar.Text("METHOD")?.Trim().ToUpperInvariant() is not ("REPLY" or "CANCEL" or "REFRESH" or "COUNTER");

    private static string UidOf(Component component) =>
        component.Line("UID")?.Value is { } uid && !string.IsNullOrWhiteSpace(uid)
            ? uid
            : LineCleaner.Digest(component);

    private static FileItem Describe(Component component, FileSection section) => new(
        ContentProblem.Excerpt(
            component.Text("SUMMARY") is { Length: > 0 } title ? title : $"A {section.Name} without a title"),
        section.Line);

    private string? Unsupported(FileSection section, Component component) =>
        !CalendarObject.IsItem(component) ? "Only events, tasks and journal entries can be imported."
        : HasEntries(HeaderOf(section)) ? null
        : "It is a reply or a cancellation, not a calendar entry.";

    private Component HeaderOf(FileSection section) => (_lastHeader = _lastHeader.Calendar == section.Calendar
        ? _lastHeader
        : (section.Calendar, section.Calendar?.Header ?? new Component("VCALENDAR"))).Header;

    private IEnumerable<FileItem> Assemble(string uid, List<FileSection> sections)
    {
        if (sections.Sum(static section => (long)section.Data.Length) > CollectionLimits.ItemOctetsMax)
        {
            yield return Describe(sections[0].Parse(), sections[0]) with
            {
                Problem = $"The entries with its UID are larger than {CollectionLimits.ItemOctetsMax >> 20} MiB.",
            };
            yield break;
        }

        // If an instance has two versions, the later revision is kept (RFC 5546 §2.1.5).
        var kept = new OrderedDictionary<string, (Component Item, FileSection Section)>();
        foreach (var (item, section) in sections.Select(each => (Item: cleaner.Clean(each.Parse(), out _), each))
            .OrderByDescending(static each => SequenceOf(each.Item)))
        {
            var instance = item.Line("RECURRENCE-ID")?.Value ?? "";
            if (!kept.TryAdd(instance, (item.Set("UID", uid), section)) && kept[instance] is var other
                && LineCleaner.Digest(other.Item) != LineCleaner.Digest(item))
            {
                yield return Describe(item, section) with
                {
                    Problem = $"The entry in line {other.Section.Line} has the same UID.",
                };
            }
        }

        yield return Build([.. kept.OrderBy(static each => each.Key.Length > 0).Select(static each => each.Value)]);
    }

    private FileItem Build((Component Item, FileSection Section)[] parts)
    {
        var (first, section) = parts[0];
        var root = new Component("VCALENDAR").Add("VERSION", "2.0").Add(
            (HeaderOf(section).Line("PRODID") is { } maker ? cleaner.Clean(maker) : null)
            ?? ContentLine.Create("PRODID", FreeBusy.ProductId));
        foreach (var id in parts.SelectMany(static part => part.Item.Lines)
            .Select(static line => line.Parameter("TZID")).OfType<string>()
            .Select(static id => ContentLine.Unescape(id).ToUpperInvariant()).Distinct())
        {
            if ((_zones.GetValueOrDefault((section.Calendar, id)) ?? _zones.GetValueOrDefault((null, id))) is { } zone)
            {
                _lastZone = ReferenceEquals(_lastZone?.Section, zone)
                    ? _lastZone
                    : (zone, cleaner.Clean(zone.Parse(), out _));
                root.Add(_lastZone!.Value.Zone);
            }
        }

        Array.ForEach(parts, part => root.Add(part.Item));
        var data = root.ToBytes();
        return !CalendarObject.TryParse(data, out var calendar, out var problem)
            ? Describe(first, section) with { Problem = problem.Message }
            : Describe(first, section) with
            {
                Data = data,
                Index = calendar.ToIndex(),
                IsScheduled = calendar.IsScheduled,
            };
    }
}
