using System.Collections.Immutable;
using System.Globalization;

namespace MailCluster.Actors.Collections;

/// <summary>
/// The calendar that takes a user's new invitations (RFC 6638 §9.2). The choice is a property of that calendar, so it
/// follows a rename and a restore, and ends with the calendar.
/// </summary>
internal static class InvitationCalendar
{
    /// <summary>Clients cannot see this property. If a restore adds a second one, the higher number wins.</summary>
    public const string Key = "takes-invitations";

    /// <summary>Returns the chosen calendar if it accepts the component, and otherwise the default calendar.</summary>
    public static Collection Of(IEnumerable<Collection> all, string component = "VEVENT") => all
        .Where(each => Accepts(each, component)).MaxBy(static each => (Rank(each), each.IsDefault))!;

    public static bool Accepts(Collection calendar, string component = "VEVENT") =>
        calendar.Kind == CollectionKind.Calendar && (calendar.IsDefault
            || calendar.Properties.GetValueOrDefault(CollectionProperty.Components)?.Split(',').Contains(component)
                != false);

    /// <summary>Returns the writes that make a calendar the only chosen one.</summary>
    public static CollectionWrite[] Choose(ImmutableArray<Collection> all, Collection calendar)
    {
        var rank = (all.Max(Rank) + 1).ToString(CultureInfo.InvariantCulture);
        return
        [
            .. all.Where(each => each.Id == calendar.Id || Rank(each) > 0).Select(each =>
                new CollectionWrite.SetProperties(
                    each.Id,
                    ImmutableDictionary<string, string?>.Empty.Add(Key, each.Id == calendar.Id ? rank : null))),
        ];
    }

    private static long Rank(Collection calendar) =>
        long.TryParse(calendar.Properties.GetValueOrDefault(Key), CultureInfo.InvariantCulture, out var rank)
            ? rank
            : 0;
}
