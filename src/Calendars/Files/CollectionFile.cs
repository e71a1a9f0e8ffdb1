using MailCluster.Actors.Collections;
using MailCluster.Calendars.Cards;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;

namespace MailCluster.Calendars.Files;

/// <summary>Joins the items of a collection into one .ics or .vcf file, piece by piece.</summary>
internal sealed class CollectionFile(Collection collection)
{
    private const int ZonesMax = 1000;

    /// <summary>The zones that were written: their name in the file, by the name and digest that they had.</summary>
    private readonly Dictionary<(string Id, string Digest), string> _zones = [];
    private bool _hasItems;

    /// <summary>Edits each calendar before it is written.</summary>
    public Action<Component>? Filter { get; init; }

    /// <summary>Further properties of the calendar. Default: its name and colour.</summary>
    public IEnumerable<ContentLine>? Properties { get; init; }

    public string MediaType => IsCalendar ? "text/calendar; charset=utf-8" : "text/vcard; charset=utf-8";

    public string Extension => IsCalendar ? ".ics" : ".vcf";

    /// <summary>A calendar must have at least one component (RFC 5545 §3.6), so an empty one gets this zone.</summary>
    private static ReadOnlySpan<byte> Filler =>
        "BEGIN:VTIMEZONE\r\nTZID:UTC\r\nBEGIN:STANDARD\r\nDTSTART:19700101T000000\r\nTZOFFSETFROM:+0000\r\n"u8
        + "TZOFFSETTO:+0000\r\nEND:STANDARD\r\nEND:VTIMEZONE\r\n"u8;

    private bool IsCalendar => collection.Kind == CollectionKind.Calendar;

    /// <summary>Starts a file. It may be called again after <see cref="End"/>.</summary>
    public byte[] Begin()
    {
        _zones.Clear();
        _hasItems = false;
        ContentLine[] lines =
        [
            ContentLine.Create("BEGIN", "VCALENDAR"), ContentLine.Create("VERSION", "2.0"),
            ContentLine.Create("PRODID", FreeBusy.ProductId), .. Properties ?? Describe(collection),
        ];
        return IsCalendar ? [.. lines.SelectMany(static line => line.Raw.ToArray())] : [];
    }

    public static IEnumerable<ContentLine> Describe(Collection calendar) =>
    [
        ContentLine.CreateText("X-WR-CALNAME", calendar.DisplayName),
        .. calendar.Properties.TryGetValue(CollectionProperty.Color, out var color)
            ? new[] { ContentLine.CreateText("X-APPLE-CALENDAR-COLOR", color) }
            : [],
    ];

    public byte[] Add(byte[] item)
    {
        if (!IsCalendar)
        {
            return WithCrLf([AddressCard.Load(item).Root]);
        }

        var root = CalendarObject.Load(item).Root;
        Filter?.Invoke(root);
        var items = root.Children.Where(CalendarObject.IsItem).ToList();
        _hasItems |= items.Count > 0;
        return items.Count == 0
            ? []
            : WithCrLf([.. root.Children.Where(child => child.Name == "VTIMEZONE" && IsNew(child, items)), .. items]);
    }

    public byte[] End() => IsCalendar ? [.. _hasItems ? default : Filler, .. "END:VCALENDAR\r\n"u8] : [];

    /// <summary>Clients may store bare line feeds.</summary>
    private static byte[] WithCrLf(Component[] components)
    {
        using var output = new MemoryStream();
        Array.ForEach(components, component => output.Write(component.ToCrLfBytes()));
        return output.ToArray();
    }

    /// <summary>
    /// Returns whether the zone must be written. Outlook gives different zones the same made-up name, so such a zone is
    /// renamed in its items.
    /// </summary>
    private bool IsNew(Component zone, List<Component> items)
    {
        var id = zone.Text("TZID") ?? "";
        var key = (Id: id, Digest: _zones.ContainsKey((id, "")) || CalendarZone.Find(id, null) is not null
            ? ""
            : string.Concat(zone.Children.Select(LineCleaner.Digest)));
        var isNew = !_zones.TryGetValue(key, out var name);
        name ??= _zones.ContainsValue(id) ? $"{id} {key.Digest[..Math.Min(key.Digest.Length, 8)]} {_zones.Count}" : id;
        if (isNew && _zones.Count < ZonesMax)
        {
            _zones[key] = name;
        }

        if (name != id)
        {
            zone.Set(ContentLine.CreateText("TZID", name));
            foreach (var item in items)
            {
                foreach (var line in item.Lines
                    .Where(line => id.Equals(line.Parameter("TZID"), StringComparison.OrdinalIgnoreCase)).ToList())
                {
                    item.Replace(line, line.WithParameter("TZID", name));
                }
            }
        }

        return isNew;
    }
}
