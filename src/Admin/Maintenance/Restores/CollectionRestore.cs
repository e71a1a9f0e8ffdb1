using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Calendars.Collections;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Storage.Backups;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>
/// Puts back the calendars, address books and items of a backup that a user lacks. Items that exist keep their present
/// content. It sends no invitations, and brings back no published URL, which may have been revoked since.
/// </summary>
internal sealed class CollectionRestore(ICollectionStore store, CollectionChanges changes)
{
    public static bool IsValid(SavedCollection saved) =>
        saved.Kind is CollectionKind.Calendar or CollectionKind.AddressBook && CollectionPlan.IsValidName(saved.Name)
        && !saved.Properties.ContainsValue(null!)
        && saved.Items.All(static item => item is not null && !item.Properties.ContainsValue(null!));

    /// <param name="isSame">The mailbox is the one that was saved, so a renamed collection is known by its id.</param>
    /// <exception cref="StoreUnavailableException">The mailbox cannot be changed now.</exception>
    public async Task<Outcome<CollectionImportView>> RestoreAsync(
        MailboxId mailbox, bool isSame, SavedCollection saved, bool isDryRun, CancellationToken cancellationToken)
    {
        var writer = new ItemWriter(store, changes) { IgnoresQuota = true, AcceptsMoved = true, IsDryRun = isDryRun };
        var placed = await FindOrCreateAsync(mailbox, isSame, saved, isDryRun, cancellationToken);
        var written = placed.IsRefused ? placed.Refusal : await writer.WriteAsync(
            placed.Value,
            [
                .. saved.Items.Select(static item =>
                    new NewItem(item.Data, item.Index, item.IsScheduled, new("", 0, item.Name, ""))
                    {
                        Name = item.Name,
                        Properties = item.Properties.ToImmutableDictionary(),
                    }),
            ],
            cancellationToken);
        return written.Refusal is { Kind: RefusalKind.Unavailable }
            ? throw new StoreUnavailableException("A mailbox did not accept its calendars or contacts.")
            : written;
    }

    private async Task<Outcome<Collection>> FindOrCreateAsync(
        MailboxId mailbox, bool isSame, SavedCollection saved, bool isDryRun, CancellationToken cancellationToken)
    {
        var all = (await store.ListAsync(mailbox, cancellationToken)).RemoveAll(each => each.Kind != saved.Kind);
        var found = all.FirstOrDefault(each => isSame && each.Id == saved.Id)
            ?? all.FirstOrDefault(each => each.Name == saved.Name);
        if (found is { Version: > 0 } || isDryRun)
        {
            return found ?? new Collection(mailbox, long.MaxValue, saved.Kind, saved.Name);
        }

        // A default collection that was never changed gets its saved name and colour.
        var properties = saved.Properties.ToImmutableDictionary();
        var result = await changes.ApplyAsync(mailbox, found is null
            ? new CollectionWrite.Create(saved.Kind, saved.Name, properties)
            : new CollectionWrite.SetProperties(found.Id, properties!));
        return result.ToRefusal() is { } refusal
            ? refusal
            : found ?? new Collection(mailbox, result.Written[0].Version, saved.Kind, saved.Name);
    }
}
