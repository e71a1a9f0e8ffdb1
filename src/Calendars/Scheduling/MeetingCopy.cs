using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;

namespace MailCluster.Calendars.Scheduling;

/// <summary>A stored meeting with its data. A user has two copies while a client moves it by PUT and DELETE.</summary>
internal sealed record MeetingCopy(Collection Calendar, CollectionItem Item)
{
    private const int MaxCopies = 2;

    /// <summary>Returns the scheduling objects with this UID in these collections, the last changed first.</summary>
    /// <param name="orPlain">Whether an item without a schedule tag is returned if there is no other.</param>
    public static async ValueTask<List<MeetingCopy>> FindAsync(
        ICollectionStore store, ImmutableArray<Collection> collections, string uid, bool orPlain)
    {
        var calendars = collections.Where(each => each.Kind == CollectionKind.Calendar).ToDictionary(each => each.Id);
        var items = (await store.FindByUidAsync(collections[0].Mailbox, [uid], CancellationToken.None))
            .RemoveAll(item => !calendars.ContainsKey(item.Collection));
        var scheduled = items.RemoveAll(item => item.ScheduleTag is null);
        var copies = new List<MeetingCopy>();
        foreach (var found in scheduled.IsEmpty && orPlain
            ? items.OrderBy(item => item.Collection).Take(1)
            : scheduled.OrderByDescending(item => item.Version).Take(MaxCopies))
        {
            if (await store.FindItemAsync(calendars[found.Collection], found.Name, CancellationToken.None) is { } item)
            {
                copies.Add(new(calendars[found.Collection], item));
            }
        }

        return copies;
    }
}
