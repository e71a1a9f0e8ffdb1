using System.Security.Cryptography;
using System.Text;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;

namespace MailCluster.Calendars.Scheduling;

internal enum DateChange
{
    None,

    /// <summary>Some instances are gone, and all others are as they were.</summary>
    Fewer,

    /// <summary>There are new instances, or instances at other times.</summary>
    Other,
}

/// <summary>
/// Compares two versions of a meeting by meaning. This one comparison decides whether mail is sent, whether answers
/// are reset, and whether an attendee may make a change.
/// </summary>
internal static class MeetingComparison
{
    /// <summary>Weekdays fall on the same dates again after 28 years.</summary>
    private const int ComparedDays = 29 * 366;

    /// <summary>A daily series reaches this after more than five years.</summary>
    private const int MaxComparedInstances = 2000;

    /// <summary>Whether a component has other times than before, or more instances (RFC 6638 §3.2.8).</summary>
    public static bool Reschedules(this Meeting meeting, Component item, Meeting earlier, Component before) =>
        meeting.Times(item) != earlier.Times(before) || meeting.CompareDates(item, earlier, before) == DateChange.Other
        || earlier.Dates(before, "EXDATE").Except(meeting.Dates(item, "EXDATE"))
            .Any(id => meeting.Calendar.Recurrence.Series(item, new(id, id)).Any(one => one.Id == id));

    /// <summary>Whether an override differs from the series only in answers and personal settings.</summary>
    /// <param name="ignored">The names of further properties that may differ.</param>
    public static bool FollowsSeries(this Meeting meeting, DateTime id, params ICollection<string> ignored) =>
        meeting.Derive(id) is { } derived
        && meeting.Fingerprint(derived, ignored) == meeting.Fingerprint(meeting.Items[id], ignored);

    /// <summary>
    /// Hashes what the attendees see of a component, apart from the answers and its recurrence. Apple's clients list
    /// the organizer as an attendee too, and others do not.
    /// </summary>
    public static string Fingerprint(this Meeting meeting, Component item, params ICollection<string> ignored)
    {
        var organizer = meeting.Organizer?.Address;
        var lines = item.Lines.Where(line => !MeetingProperties.IsTime(line.Name) && !ignored.Contains(line.Name)
            && !(line.Name is "ATTENDEE" or "ORGANIZER" && line.Address == organizer));
        var children = item.Children.Where(child => child.Name != "VALARM")
            .Select(child => MeetingProperties.Meaning(child.Lines)).Order(StringComparer.Ordinal);
        var text = string.Join('\n', [MeetingProperties.Meaning(lines), meeting.Times(item), .. children]);
        return Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
    }

    /// <summary>Describes the first instance. A date or a floating time is not the same as any instant.</summary>
    public static string Times(this Meeting meeting, Component item) =>
        Recurrence.StartOf(item) is { } start && meeting.Calendar.Recurrence.At(item, start, null) is var instance
            ? (start.IsDate ? "date " : start.IsFloating ? "floating " : "")
                + FreeBusy.Format(new(instance.Start, instance.End))
            : "";

    /// <summary>Compares the instances of two series, except for those that an EXDATE of either one names.</summary>
    public static DateChange CompareDates(this Meeting meeting, Component item, Meeting earlier, Component before)
    {
        // A rule in an override has no effect.
        if (item.Line("RECURRENCE-ID") is not null || !(Recurrence.Recurs(item) || Recurrence.Recurs(before))
            || Rules(meeting, item) == Rules(earlier, before))
        {
            return DateChange.None;
        }

        try
        {
            var (now, then) = (Expand(meeting, item), Expand(earlier, before));
            var horizon = now.Horizon < then.Horizon ? now.Horizon : then.Horizon;
            HashSet<DateTime> excluded = [.. meeting.Dates(item, "EXDATE"), .. earlier.Dates(before, "EXDATE")];
            var (current, previous) = (Compared(meeting, item, now), Compared(earlier, before, then));
            var order = now.Last > horizon || then.Last > horizon ? now.Last.CompareTo(then.Last) : 0;
            return order > 0 || !current.IsSubsetOf(previous) ? DateChange.Other
                : order < 0 || current.Count < previous.Count ? DateChange.Fewer
                : DateChange.None;

            HashSet<TimeRange> Compared(Meeting owner, Component master, Expansion expansion) =>
            [
                .. expansion.Instances.Where(one => one.Start <= horizon).Concat(owner.Dates(master, "RDATE")
                        .Where(start => start > horizon).Select(start => new TimeRange(start, start)))
                    .Where(one => !excluded.Contains(one.Start)),
            ];
        }
        catch (CalendarLimitException)
        {
            return DateChange.Other;
        }
    }

    /// <summary>Returns all text on which the instances depend. Most changes leave it as it was.</summary>
    private static string Rules(Meeting meeting, Component item) => string.Join('\n', item.Lines
        .Where(line => MeetingProperties.IsTime(line.Name) && line.Name != "EXDATE").Select(line => line.ToString())
        .Concat(meeting.Calendar.Root.Children.Where(child => child.Name == "VTIMEZONE").Select(zone => $"{zone}"))
        .Order(StringComparer.Ordinal));

    private static Expansion Expand(Meeting meeting, Component item)
    {
        if (Recurrence.StartOf(item) is not { } start)
        {
            return new([], DateTime.MaxValue, DateTime.MinValue);
        }

        // The copy has no exclusions and no overrides, and a budget of its own.
        var (root, master) = (new Component("VCALENDAR"), item.Clone());
        master.Remove("EXDATE");
        foreach (var zone in meeting.Calendar.Root.Children.Where(child => child.Name == "VTIMEZONE"))
        {
            root.Add(zone.Clone());
        }

        var calendar = new CalendarObject(root.Add(master));
        var end = CalendarTime.AddDays(calendar.ToUtc(start), ComparedDays);
        var limit = MaxComparedInstances + calendar.Recurrence.Dates(master, "RDATE").Count();
        var instances = calendar.Recurrence.Series(master, new(DateTime.MinValue, end)).Take(limit)
            .Select(one => new TimeRange(one.Start, one.End)).ToList();
        var last = DateTime.MaxValue;
        if (calendar.Last < TimeRange.All.EndSeconds)
        {
            var bound = CalendarTime.Add(DateTime.UnixEpoch, TimeSpan.FromSeconds(calendar.Last));
            last = calendar.Recurrence.Series(master, new(CalendarTime.AddDays(bound, -400), bound))
                .Select(one => one.Start).Concat(instances.Select(one => one.Start)).DefaultIfEmpty().Max();
        }

        return new(instances, instances.Count == limit ? instances[^1].Start : end, last);
    }

    /// <param name="Horizon">The instances are complete up to this start.</param>
    /// <param name="Last">The start of the last instance of the whole series.</param>
    private sealed record Expansion(List<TimeRange> Instances, DateTime Horizon, DateTime Last);
}
