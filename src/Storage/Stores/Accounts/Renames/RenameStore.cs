using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts.References;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Terms;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Storage.Stores.Accounts.Renames;

/// <summary>
/// Renames users, domains and tenants, each in one transaction. Ids stay the same, so no mailbox is touched.
/// </summary>
internal sealed class RenameStore(ISqlEngine engine, TimeProvider time, RuleRewriter? rules = null)
{
    /// <returns>
    /// NotFound if the user or the domain has changed since it was read, and AlreadyExists if the name is taken. An
    /// alias that leads only to this user does not take the name; the user replaces it.
    /// </returns>
    public Task<DirectoryChange> RenameUserAsync(
        AccountRecord user, string localPart, DomainRecord domain, bool keepsAlias, Party by,
        CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.Of(user), NoticeOf(user, localPart, domain),
        session => RenameUserAsync(session, user, localPart, domain, keepsAlias, by), cancellationToken);

    /// <returns>NotFound if the domain has changed since it was read, and AlreadyExists if the name is taken.</returns>
    public Task<DirectoryChange> RenameDomainAsync(
        DomainRecord domain, string name, bool keepsAlias, CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.Of(domain).Adding() with { DomainNames = [name] },
        ChangeNotice.OfDomain(domain.Name, Topics.Directory | Topics.Limits | Topics.Jobs)
            .And(ChangeNotice.OfDomain(name)),
        session => RenameDomainAsync(session, domain, name, keepsAlias), cancellationToken);

    /// <summary>Returns what the rename of a user would return.</summary>
    public ValueTask<DirectoryChange> CheckAsync(
        AccountRecord user, string localPart, DomainRecord domain, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => CheckAsync(session, user, localPart, domain), cancellationToken);

    /// <summary>Returns what the rename of a domain would return.</summary>
    public ValueTask<DirectoryChange> CheckAsync(
        DomainRecord domain, string name, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => CheckAsync(session, domain, name), cancellationToken);

    public static ChangeNotice NoticeOf(AccountRecord user, string localPart, DomainRecord domain) =>
        ChangeNotice.Of(user).And(ChangeNotice.OfMember(user.Tenant, localPart, domain.Name));

    public Task<DirectoryChange> RenameTenantAsync(TenantId tenant, string name, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant) with { TenantNames = [name] },
            ChangeNotice.Of(tenant, Topics.Directory | Topics.Jobs),
            async session =>
                await session.NumberAsync("SELECT id FROM tenant WHERE folded = $1", Folded.Tenant(name))
                    .ConfigureAwait(false) is { } other && other != tenant.Value
                    ? DirectoryChange.AlreadyExists
                    : await session.ChangeRowAsync(
                        "UPDATE tenant SET name = $2, folded = $3 WHERE id = $1", tenant.Value, name,
                        Folded.Tenant(name)).ConfigureAwait(false),
            cancellationToken);

    /// <summary>True if the domain still has the id, the name and the tenant of the record.</summary>
    internal static async ValueTask<bool> IsCurrentAsync(ISqlSession session, DomainRecord domain) =>
        await session.NumberAsync(
            "SELECT id FROM domain WHERE id = $1 AND tenant = $2 AND folded = $3", domain.Id.Value,
            domain.Tenant.Value, Folded.Domain(domain.Name)).ConfigureAwait(false) is not null;

    /// <summary>Lists the removed users who can be restored into the domain.</summary>
    internal static async ValueTask<IEnumerable<long[]>> ListRemovedAsync(ISqlSession session, DomainRecord domain) =>
        (await session.NumbersAsync("SELECT id FROM account WHERE domain = $1", -domain.Id.Value)
            .ConfigureAwait(false)).Chunk(DirectoryInserts.BatchRows);

    /// <summary>Gives users addresses that are free. References to the old ones are left to the caller.</summary>
    internal static async ValueTask SetAddressesAsync(
        ISqlSession session, DomainId from, DomainId to, IEnumerable<(long Id, string Before, string After)> users)
    {
        var rows = users.Select(
            static user => (user.Id, Old: Folded.LocalPart(user.Before), New: Folded.LocalPart(user.After), user.After))
            .ToList();
        var retentions = OwnRetentions.None;
        if (from != to)
        {
            retentions = await OwnRetentions.OfMailboxesAsync(session, [.. rows.Select(static row => row.Id)])
                .ConfigureAwait(false);
        }

        _ = await session.RunEachAsync(
            "UPDATE account SET domain = $2, local_part = $3, folded = $4 WHERE id = $1",
            rows.ConvertAll<object?[]>(row => [row.Id, to.Value, row.After, row.New])).ConfigureAwait(false);
        await retentions.KeepAsync(session).ConfigureAwait(false);

        // A user's forwarding is an alias with the user's name.
        _ = await session.RunEachAsync(
            "UPDATE alias SET domain = $3, folded = $4, local_part = $5 WHERE domain = $1 AND folded = $2",
            rows.ConvertAll<object?[]>(row => [from.Value, row.Old, to.Value, row.New, row.After]))
            .ConfigureAwait(false);
        _ = await session.RunEachAsync(
            "UPDATE alias_target SET domain = $3, folded = $4 WHERE domain = $1 AND folded = $2",
            rows.ConvertAll<object?[]>(row => [from.Value, row.Old, to.Value, row.New])).ConfigureAwait(false);
    }

    private static ValueTask SetAddressAsync(
        ISqlSession session, AccountRecord user, string localPart, DomainRecord domain) =>
        SetAddressesAsync(session, user.Domain, domain.Id, [(user.Id.Value, user.LocalPart, localPart)]);

    /// <summary>Renames a user inside a larger transaction. It writes nothing unless it returns Done.</summary>
    internal async ValueTask<DirectoryChange> RenameUserAsync(
        ISqlSession session, AccountRecord user, string localPart, DomainRecord domain, bool keepsAlias, Party by)
    {
        var result = await CheckAsync(session, user, localPart, domain).ConfigureAwait(false);
        if (result != DirectoryChange.Done)
        {
            return result;
        }

        if (Folded.LocalPart(user.LocalPart) == Folded.LocalPart(localPart) && user.Domain == domain.Id)
        {
            await SetAddressAsync(session, user, localPart, domain).ConfigureAwait(false);
            return result;
        }

        _ = await session.DeleteAliasAsync(domain.Id, Folded.LocalPart(localPart)).ConfigureAwait(false);
        await SetAddressAsync(session, user, localPart, domain).ConfigureAwait(false);
        await InheritedTerms.ApplyAsync(session, domain, new() { [Folded.LocalPart(localPart)] = user.Id.Value }, by)
            .ConfigureAwait(false);
        await ReferenceStore.FollowAsync(session, AddressChange.Rename(user, localPart, domain.Name, keepsAlias), rules)
            .ConfigureAwait(false);
        if (keepsAlias)
        {
            await session.InsertAliasesAsync(user.Domain, [(user.LocalPart, [$"{localPart}@{domain.Name}"])])
                .ConfigureAwait(false);
        }

        return result;
    }

    private static async ValueTask<DirectoryChange> CheckAsync(
        ISqlSession session, AccountRecord user, string localPart, DomainRecord domain)
    {
        var current = await session.FindAccountAsync(user.LocalPart, user.DomainName).ConfigureAwait(false);
        if (current?.Id != user.Id || current.Tenant != domain.Tenant
            || !await IsCurrentAsync(session, domain).ConfigureAwait(false))
        {
            return DirectoryChange.NotFound;
        }

        var isFree = await session.FindAccountAsync(localPart, domain.Name).ConfigureAwait(false) is { } holder
            ? holder.Id == user.Id
            : await session.FindAliasAsync(localPart, domain.Name).ConfigureAwait(false) is not { } alias
                || (alias.Group is null && alias.Targets.All(
                    target => DomainName.FoldAddress(target) == DomainName.FoldAddress(user.Address)));
        return isFree ? DirectoryChange.Done : DirectoryChange.AlreadyExists;
    }

    private static async ValueTask<DirectoryChange> CheckAsync(ISqlSession session, DomainRecord domain, string name) =>
        !await IsCurrentAsync(session, domain).ConfigureAwait(false) ? DirectoryChange.NotFound
        : await session.NumberAsync(
            "SELECT id FROM domain WHERE folded IN ($1, $2) AND id <> $3", Folded.Domain(name),
            ImportPlan.OtherForm(name), domain.Id.Value).ConfigureAwait(false) is null
            ? DirectoryChange.Done : DirectoryChange.AlreadyExists;

    private async ValueTask<DirectoryChange> RenameDomainAsync(
        ISqlSession session, DomainRecord domain, string name, bool keepsAlias)
    {
        var (id, folded, oldName) = (domain.Id.Value, Folded.Domain(name), DomainName.ToAscii(domain.Name));
        var result = await CheckAsync(session, domain, name).ConfigureAwait(false);
        if (result != DirectoryChange.Done)
        {
            return result;
        }

        _ = await session.RunAsync(IdentitySql.TieToDomain, id, domain.Tenant.Value).ConfigureAwait(false);
        _ = await session.RunAsync("UPDATE domain SET name = $2, folded = $3 WHERE id = $1", id, name, folded)
            .ConfigureAwait(false);
        foreach (var removed in await ListRemovedAsync(session, domain).ConfigureAwait(false))
        {
            _ = await session.RunAsync("UPDATE account SET removed_from = $2 WHERE id = ANY ($1)", removed, folded)
                .ConfigureAwait(false);
        }

        if (DomainName.ToAscii(name) == oldName)
        {
            return result;
        }

        await ReferenceStore.FollowAsync(session, AddressChange.Rename(domain, name, keepsAlias), rules)
            .ConfigureAwait(false);
        if (keepsAlias)
        {
            await AddAliasDomainAsync(session, domain, name).ConfigureAwait(false);
        }
        else if (await session.FindDomainAsync(ImportPlan.OtherForm(domain.Name)).ConfigureAwait(false) is null)
        {
            // DKIM keys belong to the name under which DNS publishes them. Its next owner must not get them.
            foreach (var table in OwnedTables.OfDomain.Where(static table => table.IsByName))
            {
                _ = await session.RunAsync($"DELETE FROM {table.Name} WHERE domain = $1", oldName)
                    .ConfigureAwait(false);
            }
        }

        // The new name is a new domain to other tenants, and the tenant has not proved it.
        _ = await session.RunAsync(RoutingStore.ForgetTenantsChoice, id).ConfigureAwait(false);
        await LostAddressStore.MarkAsync(session, domain.Id, name).ConfigureAwait(false);
        _ = await session.RunAsync(
            "UPDATE domain SET routing = $2 WHERE id = $1 AND routing = $3", domain.Id.Value, (long)DomainRouting.Auto,
            (long)DomainRouting.Unset).ConfigureAwait(false);
        await FormerNames.AddAsync(session, domain, time.GetUtcNow()).ConfigureAwait(false);
        return result;
    }

    /// <summary>
    /// Adds the old name as a domain that passes all its mail on. It keeps its DKIM keys and its MTA-STS policy.
    /// </summary>
    private async ValueTask AddAliasDomainAsync(ISqlSession session, DomainRecord renamed, string name)
    {
        var tenant = await session.FindTenantAsync(renamed.Tenant).ConfigureAwait(false);
        var added = await session
            .InsertDomainAsync(tenant!.Name, renamed.Name, Party.Host, time.GetUtcNow(), isNew: false)
            .ConfigureAwait(false);
        _ = await session.RunAsync(
            "UPDATE domain SET (owned_since, routing) = "
            + "(SELECT d.owned_since, d.routing FROM domain d WHERE d.id = $2) WHERE id = $1",
            added.Id.Value, renamed.Id.Value).ConfigureAwait(false);
        _ = await session.RunAsync(
            "INSERT INTO domain_setting (domain, name, value, due) SELECT $1, name, value, due FROM domain_setting "
            + "WHERE domain = $2", added.Id.Value, renamed.Id.Value).ConfigureAwait(false);
        await session.InsertAliasesAsync(
            added.Id,
            [
                (AliasRecord.CatchAll, [$"{AliasRecord.CatchAll}@{name}"]),
                (ImportPlan.Postmaster, [$"{ImportPlan.Postmaster}@{name}"]),
            ]).ConfigureAwait(false);
    }
}
