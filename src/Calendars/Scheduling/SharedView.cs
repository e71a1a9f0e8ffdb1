using MailCluster.Actors.Collections;
using MailCluster.Actors.Sharing;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Files;

namespace MailCluster.Calendars.Scheduling;

/// <summary>
/// Derives from a stored item what the reader of a shared calendar sees. Filters and expansions get only this result,
/// so a search cannot reveal more than a GET.
/// </summary>
internal static class SharedView
{
    /// <summary>Returns null if the reader does not see the item at all.</summary>
    /// <param name="item">The stored item with its data.</param>
    public static CollectionItem? Of(SharedCollection shared, CollectionItem item)
    {
        var root = CalendarObject.Load(item.Data).Root;
        var view = new PublishedView(shared.OwnerAddress, null);
        var showsPrivate = shared.ShowsPrivate && (!shared.WasPersonal || TeamEvents.IsMarked(item));
        var isPrivate = !showsPrivate && PublishedView.IsPrivate(root);
        if (!shared.ShowsDetails)
        {
            view.ShowBusyTimes(root);
        }
        else if (isPrivate)
        {
            view.ShowTimes(root);
        }

        if (isPrivate || !shared.ShowsDetails)
        {
            root.RemoveLines(static _ => true);
            root.Add("VERSION", "2.0").Add("PRODID", FreeBusy.ProductId);
        }

        var components = root.Children.Where(CalendarObject.IsItem).ToList();
        components.ForEach(RemoveAlarms);
        var data = root.ToBytes();
        return components.Count == 0 ? null : item with
        {
            Data = data,
            Octets = data.Length,
            IsPrivate = isPrivate,
            ScheduleTag = isPrivate || !shared.ShowsDetails ? null : item.ScheduleTag,
        };
    }

    /// <summary>
    /// Replaces the alarms in a writer's data with the owner's, which the writer has not seen. An instance that is
    /// changed for the first time gets the alarms of its series.
    /// </summary>
    public static void KeepAlarms(CalendarObject edited, CalendarObject? stored)
    {
        var before = stored is null ? null : new Meeting(stored);
        foreach (var item in edited.Components)
        {
            RemoveAlarms(item);
            var old = before?.Items.GetValueOrDefault(edited.IdOf(item) ?? Meeting.MasterId) ?? before?.Master;
            foreach (var line in old?.Lines.Where(IsAlarmState) ?? [])
            {
                item.Add(line);
            }

            foreach (var alarm in old?.Children.Where(IsAlarm) ?? [])
            {
                item.Add(alarm.Clone());
            }
        }
    }

    private static void RemoveAlarms(Component item)
    {
        item.RemoveChildren(IsAlarm);
        item.RemoveLines(IsAlarmState);
    }

    private static bool IsAlarm(Component child) => child.Name == "VALARM";

    /// <summary>Thunderbird notes outside the alarm that it was dismissed or snoozed.</summary>
    private static bool IsAlarmState(ContentLine line) =>
        line.Name == "X-MOZ-LASTACK" || line.Name.StartsWith("X-MOZ-SNOOZE-TIME", StringComparison.Ordinal);
}
