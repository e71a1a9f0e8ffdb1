using System.Security.Cryptography;
using System.Text;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;

namespace MailCluster.Calendars.Scheduling;

/// <summary>
/// Keeps what an attendee has changed in their copy when the organizer sends a new version. Parameters of ORGANIZER
/// record the changes, because the stored copy does not show who has written a line.
/// </summary>
internal static class OwnChanges
{
    /// <summary>The instances that the attendee has deleted, in UTC. Other EXDATEs are the organizer's.</summary>
    public const string Dates = "X-OWN-EXDATES";

    /// <summary>The properties that the attendee has edited, each as NAME.DIGEST of the organizer's value.</summary>
    public const string Properties = "X-OWN-PROPERTIES";

    private const int MaxProperties = 32;

    public static HashSet<DateTime> DatesOf(Component? master) =>
        [.. Read(master, Dates).Select(text => CalendarTime.Parse(text)?.Local).OfType<DateTime>()];

    public static void SetDates(Component? master, IEnumerable<DateTime> ids) =>
        Write(master, Dates, ids.Order().Select(id => CalendarTime.Utc(id).ToString()));

    public static ICollection<string> NamesOf(Component item) => DigestsOf(item).Keys;

    /// <summary>
    /// Records the properties that the attendee has added or edited. A missing one is no change, because clients drop
    /// what they do not know.
    /// </summary>
    public static void RecordProperties(Component item, Component stored)
    {
        var (digests, before) = (DigestsOf(stored), stored.Lines.ToLookup(line => line.Name));
        Write(item, Properties, item.Lines.Where(line => IsEditable(line.Name)).GroupBy(line => line.Name)
            .Select(lines => (Name: lines.Key, Own: Digest(lines),
                Sent: digests.GetValueOrDefault(lines.Key) ?? Digest(before[lines.Key])))
            .Where(each => each.Own != each.Sent).Take(MaxProperties).Select(each => $"{each.Name}.{each.Sent}"));
    }

    /// <summary>
    /// Gives a new version the attendee's personal properties, and each edited one that the organizer has not changed
    /// as well.
    /// </summary>
    /// <param name="isMoved">Whether the new version has other times.</param>
    /// <param name="isDeclined">Clients mark a declined meeting as free, which must not outlast a new time.</param>
    public static void KeepProperties(Component item, Component known, bool isMoved, bool isDeclined)
    {
        var edited = DigestsOf(known).Where(each => IsEditable(each.Key) && !(isMoved && each.Key == "RRULE")
            && (each.Value == Digest(item.All(each.Key)) || (each.Key == "CLASS" && !known.Has("CLASS", "PUBLIC"))))
            .ToDictionary();
        item.RemoveLines(line => Keeps(line.Name));
        foreach (var line in known.Lines.Where(line => Keeps(line.Name)))
        {
            item.Add(line);
        }

        Write(item, Properties, edited.Select(each => $"{each.Key}.{each.Value}"));

        bool Keeps(string name) => edited.ContainsKey(name)
            || (MeetingProperties.IsKept(name) && !(name == "TRANSP" && isMoved && isDeclined))
            || (name is "COMPLETED" or "PERCENT-COMPLETE" && !isMoved && known.Line(name) is not null);
    }

    /// <summary>
    /// Excludes the instances that the attendee has deleted from a new version of the series. Returns their ids, whose
    /// overrides the caller must leave out.
    /// </summary>
    /// <param name="master">The component that will be stored for the master of <paramref name="update"/>.</param>
    public static List<DateTime> KeepDates(Meeting update, Component master, Meeting stored, IReadOnlySet<string> own)
    {
        var kept = DatesOf(stored.Master).Intersect(stored.Excluded()).Where(id => update.Find(id) is { } instance
            && !AsksAgain(update, instance, stored, stored.Master!, id, own)).ToList();
        kept.ForEach(id => update.Exclude(master, id));
        SetDates(master, kept);
        return kept;
    }

    /// <summary>Whether a deleted instance now has another time, for which the attendee has not declined.</summary>
    public static bool AsksAgain(
        Meeting update, Component instance, Meeting stored, Component series, DateTime id, IReadOnlySet<string> own)
    {
        if (Recurrence.StartOf(series) is not { } first || Recurrence.StartOf(instance) is not { } start)
        {
            return false;
        }

        var then = stored.Calendar.Recurrence.At(
            series, first with { Local = stored.Calendar.ZoneOf(first).ToLocal(id) }, id);
        return update.Calendar.Recurrence.At(instance, start, id) is var now
            && (now.Start, now.End) != (then.Start, then.End) && instance.Attendee(own)?.Answer != "DECLINED";
    }

    /// <summary>An attendee can end a series early, but cannot change its other times.</summary>
    private static bool IsEditable(string name) => name == "RRULE" || !(MeetingProperties.IsTime(name)
        || name is "UID" or "ORGANIZER" or "ATTENDEE" or "STATUS" or "SUMMARY" or "LOCATION");

    private static string Digest(IEnumerable<ContentLine> lines) =>
        Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(MeetingProperties.Meaning(lines))), 0, 6);

    private static Dictionary<string, string> DigestsOf(Component item) => Read(item, Properties).Take(MaxProperties)
        .Select(text => text.Split('.')).Where(parts => parts.Length == 2).DistinctBy(parts => parts[0])
        .ToDictionary(parts => parts[0], parts => parts[1]);

    private static string[] Read(Component? item, string name) =>
        item?.Line("ORGANIZER")?.Parameter(name)?.Split(',') ?? [];

    private static void Write(Component? item, string name, IEnumerable<string> values)
    {
        var text = string.Join(',', values);
        item?.Edit("ORGANIZER", line => line.WithParameter(name, text.Length == 0 ? null : text));
    }
}
