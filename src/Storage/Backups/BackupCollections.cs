using System.Runtime.CompilerServices;
using MailCluster.Actors.Collections;
using MailCluster.Shared;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Stores.Calendars;

namespace MailCluster.Storage.Backups;

/// <summary>A calendar or address book with some of its items. One with many items comes in several parts.</summary>
internal sealed record SavedCollection(
    long Id, CollectionKind Kind, string Name, Dictionary<string, string> Properties, SavedItem[] Items);

internal sealed record SavedItem(
    string Name, ItemIndex Index, bool IsScheduled, Dictionary<string, string> Properties, byte[] Data);

/// <summary>Reads a user's calendars and address books from a backup. Pending invitations are left out.</summary>
internal static class BackupCollections
{
    private const int ItemsPerPart = 100;
    private const int OctetsPerPart = 1024 * 1024;

    public static async IAsyncEnumerable<BackupEntry> ReadAsync(
        StoreInspection backup, long mailbox, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var store = new CollectionStore(new Reader(backup));
        foreach (var each in await store.ListAsync(new MailboxId(mailbox), cancellationToken).ConfigureAwait(false))
        {
            if (each.Kind is not (CollectionKind.Calendar or CollectionKind.AddressBook) || each.Version == 0)
            {
                continue;
            }

            var (part, octets) = (new List<SavedItem>(), 0);
            var listed = await store.ListItemsAsync(each, default, cancellationToken).ConfigureAwait(false);
            await foreach (var item in store.ReadAsync(each, listed, cancellationToken).ConfigureAwait(false))
            {
                if (part.Count == ItemsPerPart || octets > OctetsPerPart)
                {
                    yield return Entry(each, part);
                    (part, octets) = ([], 0);
                }

                part.Add(new(item.Name, item.Index, item.ScheduleTag is not null, new(item.Properties), item.Data!));
                octets += item.Octets;
            }

            yield return Entry(each, part);
        }
    }

    private static BackupEntry Entry(Collection each, List<SavedItem> items) =>
        new(new() { Collection = new(each.Id, each.Kind, each.Name, new(each.Properties), [.. items]) });

    private sealed class Reader(StoreInspection backup) : ISqlReader
    {
        public ValueTask<T> ReadAsync<T>(Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken) =>
            backup.ReadAsync(read, cancellationToken);
    }
}
