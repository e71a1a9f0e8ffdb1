using MailCluster.Actors.Collections;
using MailCluster.Calendars.Cards;
using MailCluster.Calendars.Dates;

namespace MailCluster.Calendars;

/// <summary>Computes the data by which the store finds an item.</summary>
internal static class ItemIndexes
{
    public static ItemIndex ToIndex(this CalendarObject calendar) =>
        new(calendar.Uid, calendar.Kind, Bound(calendar.First), Bound(calendar.Last));

    public static ItemIndex ToIndex(this AddressCard card) => new(card.Uid, "VCARD");

    private static DateTimeOffset? Bound(long seconds) =>
        seconds > TimeRange.All.StartSeconds && seconds < TimeRange.All.EndSeconds
            ? DateTimeOffset.FromUnixTimeSeconds(seconds)
            : null;
}
