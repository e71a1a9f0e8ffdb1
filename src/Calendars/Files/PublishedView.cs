using System.Security.Cryptography;
using System.Text;
using MailCluster.Calendars.Content;

namespace MailCluster.Calendars.Files;

/// <summary>Removes from a calendar object what the subscribers of a published calendar must not see.</summary>
/// <param name="owner">The owner's address. An invitation that the owner has declined takes no time.</param>
/// <param name="salt">
/// Keeps subscribers from recognizing an event by a UID that they know. If null, the UID is kept.
/// </param>
internal sealed class PublishedView(string owner, byte[]? salt)
{
    /// <summary>One private instance makes the whole series private. An unknown class counts as private.</summary>
    public static bool IsPrivate(Component calendar) =>
        calendar.Children.Any(static item => item.Line("CLASS") is not null && !item.Has("CLASS", "PUBLIC"));

    /// <summary>Keeps everything but alarms. A private event (RFC 5545 §3.8.1.3) appears only as busy time.</summary>
    public void ShowDetails(Component calendar)
    {
        if (IsPrivate(calendar))
        {
            ShowBusyTimes(calendar);
        }

        foreach (var item in calendar.Children)
        {
            item.RemoveChildren(static child => child.Name == "VALARM");
        }
    }

    /// <summary>Leaves events that have only their times. Outlook does not display a VFREEBUSY.</summary>
    public void ShowBusyTimes(Component calendar)
    {
        var events = calendar.Children.Where(static item => item.Name == "VEVENT").ToList();
        calendar.RemoveChildren(static child => child.Name != "VTIMEZONE");
        var master = events.Find(item => item.Line("RECURRENCE-ID") is null && IsBusy(item));
        var series = master is null ? null : Masked(master, isStandalone: false);
        if (series is not null)
        {
            calendar.Add(series);
        }

        foreach (var item in events)
        {
            if (item.Line("RECURRENCE-ID") is not { } instance)
            {
                continue;
            }

            if (IsBusy(item))
            {
                calendar.Add(Masked(item, isStandalone: series is null && salt is not null));
            }
            else
            {
                series?.Add(ContentLine.Create(
                    "EXDATE", instance.Value,
                    instance.Parameters.Where(static each => each.Name is "TZID" or "VALUE")));
            }
        }
    }

    /// <summary>Leaves every component with only its times, also a task and an event that takes no time.</summary>
    public void ShowTimes(Component calendar)
    {
        var items = calendar.Children.Where(CalendarObject.IsItem).ToList();
        calendar.RemoveChildren(static child => child.Name != "VTIMEZONE");
        foreach (var item in items)
        {
            var masked = Masked(item, isStandalone: false).Set("SUMMARY", "Private").Add("CLASS", "PRIVATE");
            calendar.Add(item.Name == "VEVENT" && !IsBusy(item) ? masked.Add("TRANSP", "TRANSPARENT") : masked);
        }
    }

    private bool IsBusy(Component item) => !item.Has("TRANSP", "TRANSPARENT") && !item.Has("STATUS", "CANCELLED")
        && !item.All("ATTENDEE").Any(attendee => attendee.HasParameter("PARTSTAT", "DECLINED")
            && attendee.Value.Equals($"mailto:{owner}", StringComparison.OrdinalIgnoreCase));

    /// <param name="isStandalone">True for an instance whose series is not shown. It becomes an event.</param>
    private Component Masked(Component item, bool isStandalone)
    {
        var uid = Encoding.UTF8.GetBytes(item.Text("UID") + (isStandalone ? item.Text("RECURRENCE-ID") : ""));
        var masked = new Component(item.Name)
            .Add("UID", salt is null ? item.Line("UID")?.Value ?? ""
                : Convert.ToHexStringLower(HMACSHA256.HashData(salt, uid), 0, 16))
            .Add("DTSTAMP", item.Line("DTSTAMP")?.Value ?? "19700101T000000Z").Add("SUMMARY", "Busy");
        foreach (var line in item.Lines.Where(line => (line.Name == "RECURRENCE-ID" && !isStandalone) || line.Name
            is "DTSTART" or "DTEND" or "DUE" or "DURATION" or "RRULE" or "RDATE" or "EXDATE" or "EXRULE" or "SEQUENCE"))
        {
            masked.Add(ContentLine.Create(
                line.Name, line.Value,
                line.Parameters.Where(static each => each.Name is "TZID" or "VALUE" or "RANGE")));
        }

        return item.Has("STATUS", "TENTATIVE") ? masked.Add("STATUS", "TENTATIVE") : masked;
    }
}
