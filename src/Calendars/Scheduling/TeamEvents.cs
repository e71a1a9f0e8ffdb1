using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Calendars.Files;

namespace MailCluster.Calendars.Scheduling;

/// <summary>
/// Tells a team's private events from those of the person whose mailbox it has taken over. The team's have a mark, so
/// an event that is restored, imported or updated by its organizer stays hidden.
/// </summary>
internal static class TeamEvents
{
    /// <summary>No client can set or read this property, because the keys of theirs contain a namespace.</summary>
    private const string Key = "team";

    public static bool IsMarked(CollectionItem item) => item.Properties.ContainsKey(Key);

    /// <summary>Returns the properties of an event, with or without the mark.</summary>
    public static ImmutableDictionary<string, string> PropertiesOf(CollectionItem? stored, bool isMarked)
    {
        var properties = stored?.Properties ?? ImmutableDictionary<string, string>.Empty;
        return isMarked ? properties.SetItem(Key, "1") : properties.Remove(Key);
    }

    /// <summary>Removes the mark when the mailbox is a person's again, and that person edits the event.</summary>
    public static CollectionWrite.Put ByOwner(CollectionWrite.Put put, CollectionItem? stored) =>
        stored is not null && IsMarked(stored) ? put with { Properties = PropertiesOf(stored, isMarked: false) } : put;

    /// <param name="item">An item of a calendar, with its data.</param>
    public static bool IsPersonal(CollectionItem item) =>
        !IsMarked(item) && PublishedView.IsPrivate(CalendarObject.Load(item.Data).Root);
}
