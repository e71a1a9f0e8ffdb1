using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Sharing;

/// <summary>
/// Writes grants inside a transaction. Mail for a locked folder has to wait, so the number of statements does not grow
/// with the number of folders.
/// </summary>
internal static class GrantWrites
{
    private const string OfParts = "mailbox = $1 AND kind = $2 AND name = ANY ($3)";

    private const string FindFolders = "SELECT name FROM folder WHERE mailbox = $1 AND name = ANY ($2) AND name <> ''";

    private const string WithoutWaiting = " FOR UPDATE SKIP LOCKED";

    /// <summary>A person who only takes rights away does not become the author of those that remain.</summary>
    private const string Replace =
        "ON CONFLICT (mailbox, kind, name, grantee) DO UPDATE SET rights = excluded.rights, set_by = CASE WHEN "
        + "(excluded.rights & (~share.rights)) <> 0 THEN excluded.set_by ELSE share.set_by END";

    /// <summary>Changes all of the grants or none. The transaction must be a change of the directory.</summary>
    /// <param name="parts">One part, or several folders that <see cref="TryLockFoldersAsync"/> has locked.</param>
    public static async ValueTask<GrantOutcome> ChangeAsync(
        ISqlSession session, AccountRecord owner, IReadOnlyList<SharedPart> parts, string identifier,
        RightsChange change, Acting by)
    {
        if (change.Added != AccessRights.None && !await MayShareAsync(session, owner, by).ConfigureAwait(false))
        {
            return GrantOutcome.SharingIsOff;
        }

        if (await Visibility.FindGranteeAsync(session, owner, identifier, by).ConfigureAwait(false) is not { } grantee)
        {
            return GrantOutcome.UnknownGrantee;
        }

        if (grantee == Grantee.Of(owner.Id))
        {
            return GrantOutcome.IsOwner;
        }

        var (mailbox, kind) = (owner.Id.Value, (long)parts[0].Kind);
        string[] names = [.. parts.Select(static part => part.Name)];
        var missing = names.Except(
            await LockAsync(session, owner.Id.Mailbox, parts[0].Kind, names, change).ConfigureAwait(false));
        var old = (await session.ListAsync(
            $"SELECT name, rights FROM share WHERE {OfParts} AND grantee = $4",
            static row => (row.Text(0), (AccessRights)row.Number(1)), mailbox, kind, names, grantee.Value)
            .ConfigureAwait(false)).ToDictionary();

        // A grant that came before its folder can be removed. If there is none, a rename may just have moved it.
        if (missing.Any(name => change.Added != AccessRights.None || !old.ContainsKey(name)))
        {
            return GrantOutcome.NotFound;
        }

        if (names.Any(name => !old.GetValueOrDefault(name).Has(change.Added))
            && await CheckGainAsync(session, owner, grantee, by).ConfigureAwait(false) is { } forbidden)
        {
            return forbidden;
        }

        var kept = Array.FindAll(names, name => change.Of(old.GetValueOrDefault(name)) != AccessRights.None);
        if (Array.FindAll(kept, name => !old.ContainsKey(name)) is [_, ..] added
            && await CheckNewAsync(session, mailbox, kind, added, grantee).ConfigureAwait(false) is { } refused)
        {
            return refused;
        }

        if (old.Keys.Except(kept).ToArray() is [_, ..] ended)
        {
            _ = await session.RunAsync(
                $"DELETE FROM share WHERE {OfParts} AND grantee = $4", mailbox, kind, ended, grantee.Value)
                .ConfigureAwait(false);
        }

        await session.InsertAsync(
            "share",
            [
                new("mailbox", Array.ConvertAll(kept, _ => mailbox)), new("kind", Array.ConvertAll(kept, _ => kind)),
                new("name", kept), new("grantee", Array.ConvertAll(kept, _ => grantee.Value)),
                new("rights", Array.ConvertAll(kept, name => (long)change.Of(old.GetValueOrDefault(name)))),
                new("set_by", Array.ConvertAll(kept, _ => by.Stored)),
            ],
            Replace).ConfigureAwait(false);
        return GrantOutcome.Done;
    }

    /// <summary>
    /// Waits for a rename or deletion, so that no grant is left for a later folder of that name. Returns false if the
    /// folder does not exist.
    /// </summary>
    public static async ValueTask<bool> LockFolderAsync(ISqlSession session, MailboxId owner, string name) =>
        await session.NumberAsync(
            "SELECT id FROM folder WHERE mailbox = $1 AND name = $2 AND name <> '' FOR UPDATE", owner.Value, name)
            .ConfigureAwait(false) is not null;

    /// <summary>
    /// Locks those of the folders that exist, without waiting. Commits of mail lock folders in any order, so waiting
    /// for one while holding another could deadlock. Returns a folder that is busy, or null if all are locked.
    /// </summary>
    public static async ValueTask<string?> TryLockFoldersAsync(ISqlSession session, MailboxId owner, string[] names) =>
        (await FindFoldersAsync(session, owner, names, "").ConfigureAwait(false))
            .Except(await FindFoldersAsync(session, owner, names, WithoutWaiting).ConfigureAwait(false))
            .FirstOrDefault();

    /// <summary>An administrator may store grants while sharing is off, so that an import loses none.</summary>
    private static async ValueTask<bool> MayShareAsync(ISqlSession session, AccountRecord owner, Acting by) =>
        by.IsAdministrator
        || ((by.Person == owner.Id ? owner : await session.FindAccountAsync(by.Person).ConfigureAwait(false))
            is { } person && !Acting.IsOff(person.State, owner.State, UserSwitches.Sharing));

    /// <summary>Returns null if the person may give further rights to the grantee.</summary>
    private static async ValueTask<GrantOutcome?> CheckGainAsync(
        ISqlSession session, AccountRecord owner, Grantee grantee, Acting by) =>
        by.IsMaster && await IncludesAsync(session, grantee, by.Person).ConfigureAwait(false) ? GrantOutcome.IsMaster
        : !by.IsAdministrator && grantee == Grantee.Of(owner.Tenant)
            && !await Visibility.IsOpenAsync(session, owner.Tenant).ConfigureAwait(false) ? GrantOutcome.NotWithAnyone
        : null;

    private static async ValueTask<bool> IncludesAsync(ISqlSession session, Grantee grantee, AccountId user) =>
        await session.NumberAsync($"SELECT 1 WHERE $2 IN {ShareSql.GranteesOfReader}", user.Value, grantee.Value)
            .ConfigureAwait(false) is not null;

    private static ValueTask<ImmutableArray<string>> FindFoldersAsync(
        ISqlSession session, MailboxId owner, string[] names, string locking) =>
        session.ListAsync(FindFolders + locking, static row => row.Text(0), owner.Value, names);

    /// <summary>Returns the names of the parts that exist or do not have to.</summary>
    private static async ValueTask<IEnumerable<string>> LockAsync(
        ISqlSession session, MailboxId owner, ShareKind kind, string[] names, RightsChange change) => kind switch
        {
            ShareKind.Folder => await FindFoldersAsync(
                session, owner, names, names.Length > 1 ? WithoutWaiting : " FOR UPDATE").ConfigureAwait(false),

            // The default calendar and address book have no row until the owner's first write.
            ShareKind.Calendar or ShareKind.AddressBook
                when names[0] != Collection.DefaultName && change.Added != AccessRights.None => await session.ListAsync(
                    "SELECT name FROM collection WHERE mailbox = $1 AND kind = $2 AND name = $3 FOR UPDATE",
                    static row => row.Text(0), owner.Value,
                    (long)(kind == ShareKind.Calendar ? CollectionKind.Calendar : CollectionKind.AddressBook),
                    names[0]).ConfigureAwait(false),
            _ => names,
        };

    /// <summary>Returns null if the grantee may get a new grant on each of these parts.</summary>
    private static async ValueTask<GrantOutcome?> CheckNewAsync(
        ISqlSession session, long mailbox, long kind, string[] names, Grantee grantee)
    {
        if (await session.NumberAsync("SELECT is_shared FROM account WHERE id = $1", grantee.Value)
            .ConfigureAwait(false) > 0)
        {
            return GrantOutcome.IsSharedMailbox;
        }

        var fullest = await session.NumberAsync(
            $"SELECT count(*) FROM share WHERE {OfParts} GROUP BY name ORDER BY 1 DESC LIMIT 1", mailbox, kind, names)
            .ConfigureAwait(false);
        var all = await session.NumberAsync("SELECT count(*) FROM share WHERE mailbox = $1", mailbox)
            .ConfigureAwait(false);
        return fullest >= ShareStore.GrantsPerPartMax || all + names.Length > ShareStore.GrantsPerOwnerMax
            ? GrantOutcome.TooMany : null;
    }
}
