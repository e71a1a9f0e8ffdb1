using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Calendars.Collections;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Backups;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Admin.Migration.Moves;

/// <summary>Copies collections between clusters. Items keep their names and bytes, and no mail is sent.</summary>
internal sealed class MovedCollectionOperations(
    CallerDirectory lookup, ICollectionStore store, CollectionChanges changes, MovedSettingStore moved,
    AuditLog auditLog)
{
    private const int DigestBytes = 15;

    public Task<Outcome<MovedCollections>> ListAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeHost, address, cancel).RunAsync<MovedCollections>(async user =>
        {
            using var share = new BulkReads(user.Tenant);
            var all = await store.ListAsync(user.Id.Mailbox, cancel);
            var listed = new List<MovedCollection>();
            foreach (var each in all)
            {
                var stored = await store.ListItemsAsync(each, default, cancel);
                var items = store.ReadAsync(each, stored, cancel)
                    .Select(static item => new MovedItem(item.Name, SizeOf(item), DigestOf(item)));
                listed.Add(new(each.Kind, each.Name, new(each.Properties), await items.ToListAsync(cancel)));
            }

            return new MovedCollections(all[0].Version > 0, listed);
        });

    /// <summary>Leaves out the items that are gone, and those that have grown beyond the size of an answer.</summary>
    public Task<Outcome<MovedItems>> ReadAsync(
        Caller caller, string address, ItemSelection selection, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeHost, address, cancel).Validate(() => Check(selection.Items))
        .RunAsync<MovedItems>(async user =>
        {
            if (await FindAsync(user, selection.Kind, selection.Name, cancel) is not { } collection)
            {
                return new MovedItems([]);
            }

            using var audit = caller.Audit("collection.export", user).Set("name", null, collection.Name);
            await auditLog.RecordAsync(audit, cancel);
            var found = await store.FindItemsAsync(collection, selection.Items, cancel);
            var items = store.ReadAsync(collection, TakeOneAnswer(found), cancel).Select(static item =>
                new SavedItem(item.Name, item.Index, item.ScheduleTag is not null, new(item.Properties), item.Data!));
            return new MovedItems(await items.ToListAsync(cancel));
        });

    public Task<Refusal?> ChangeAsync(
        Caller caller, string address, MovedCollectionChange change, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeHost, address, cancel).Validate(() => Check(change)).RunAsync(async user =>
        {
            if (!user.Allows(MailboxAction.Overwrite))
            {
                return Refusal.Conflict("The user is not moving here", "Run \"move start\" first.");
            }

            var found = await FindAsync(user, change.Kind, change.Name, cancel);
            var mayCreate = change is { Properties: not null, Delete: null, Put: null, Drop: false };
            if (found is null && !mayCreate)
            {
                return Refusal.NotFound("collection", change.Name);
            }

            using var audit = caller.Audit("collection.move", user).Set("name", null, change.Name);
            await auditLog.RecordAsync(audit, cancel);
            ImmutableArray<CollectionWrite> writes = [.. WritesOf(change, found)];
            var result = await changes.ApplyAsync(
                user.Id.Mailbox, new CollectionChange(writes) { IgnoresQuota = true });
            if (result.IsDone && found is not null && change.Properties is not null)
            {
                await moved.ExpireSyncTokensAsync(user.Id.Mailbox, found.Id, cancel);
            }

            return result.ToRefusal();
        });

    /// <summary>The item that exceeds the size of an answer is still included, as the last one.</summary>
    private static List<CollectionItem> TakeOneAnswer(ImmutableArray<CollectionItem> items)
    {
        var taken = new List<CollectionItem>();
        var octets = 0L;
        foreach (var item in items)
        {
            if (octets > ItemSelection.OctetsMax)
            {
                break;
            }

            taken.Add(item);
            octets += item.Octets;
        }

        return taken;
    }

    /// <param name="collection">Null if the collection does not exist yet.</param>
    private static IEnumerable<CollectionWrite> WritesOf(MovedCollectionChange change, Collection? collection)
    {
        if (collection is null)
        {
            var properties = change.Properties!.ToImmutableDictionary();
            yield return new CollectionWrite.Create(change.Kind, change.Name, properties);
            yield break;
        }

        foreach (var name in change.Delete ?? [])
        {
            yield return new CollectionWrite.Delete(collection.Id, name);
        }

        foreach (var item in change.Put ?? [])
        {
            yield return new CollectionWrite.Put(collection.Id, item.Name, item.Data, item.Index)
            {
                ScheduleTag = item.IsScheduled ? ScheduleTagChange.Renew : ScheduleTagChange.None,
                Properties = item.Properties.ToImmutableDictionary(),
            };
        }

        if (change.Properties is { } wanted)
        {
            yield return new CollectionWrite.SetProperties(
                collection.Id,
                collection.Properties.Keys.Union(wanted.Keys)
                    .ToImmutableDictionary(static key => key, key => wanted.GetValueOrDefault(key)));
        }

        if (change.Drop)
        {
            yield return new CollectionWrite.Drop(collection.Id);
        }
    }

    private static Refusal? Check(IReadOnlyList<string> names)
    {
        if (names.Count > ItemSelection.CountMax || !names.All(CollectionPlan.IsValidName))
        {
            return Refusal.Invalid("The list of items", $"Send at most {ItemSelection.CountMax}, with valid names.");
        }

        return null;
    }

    private static Refusal? Check(MovedCollectionChange change)
    {
        var put = change.Put ?? [];
        var hasValidName = change.Name.Length == 0 || CollectionPlan.IsValidName(change.Name);
        var hasNullProperty = change.Properties?.ContainsValue(null!) == true;
        if (!hasValidName || hasNullProperty || !put.All(IsValid))
        {
            return Refusal.Invalid("The request", "A property is null, or a name or UID is not valid.");
        }

        return Check([.. change.Delete ?? [], .. put.Select(static item => item.Name)]);
    }

    private static bool IsValid(SavedItem item) =>
        !item.Properties.ContainsValue(null!)
        && CollectionPlan.IsValidUid(item.Index.Uid)
        && CollectionPlan.IsValidUid(item.Index.Component);

    private static int SizeOf(CollectionItem item) =>
        item.Octets + item.Properties.Sum(static one => one.Key.Length + one.Value.Length);

    private static string DigestOf(CollectionItem item)
    {
        var properties = item.Properties.Select(static one => $"{one.Key}\0{one.Value}").Order(StringComparer.Ordinal);
        var head = Encoding.UTF8.GetBytes($"{item.ScheduleTag is null}\0{string.Join('\0', properties)}");
        var digest = SHA256.HashData([.. SHA256.HashData(item.Data!), .. head]);
        return Convert.ToBase64String(digest, 0, DigestBytes);
    }

    private async Task<Collection?> FindAsync(
        AccountRecord user, CollectionKind kind, string name, CancellationToken cancel) =>
        (await store.ListAsync(user.Id.Mailbox, cancel)).FirstOrDefault(each => each.Kind == kind && each.Name == name);
}
