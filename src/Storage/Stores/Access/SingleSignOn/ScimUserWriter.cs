using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Scim;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Accounts.Ldap;
using MailCluster.Storage.Stores.Accounts.Renames;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Access.SingleSignOn;

internal enum ScimOutcome
{
    Done,

    /// <summary>The user or the domain has changed since it was read.</summary>
    Stale,
    NameTaken,
    ExternalIdTaken,
    TenantFull,

    /// <summary>The request may mean a removed user who can still be restored.</summary>
    MayBeRemoved,

    /// <summary>The provider had reactivated a leaver for a namesake. The leaver is deactivated again.</summary>
    Namesake,
}

/// <summary>Writes each SCIM request for a user in one transaction. All checks precede its first write.</summary>
internal sealed class ScimUserWriter(ISqlEngine engine, RenameStore renames, TimeProvider time)
{
    /// <summary>Adds a user, or brings back the removed one with the same external id.</summary>
    /// <param name="hasRoom">The mail of the last removed user of that address fits into the tenant's quota.</param>
    public Task<ScimOutcome> AddAsync(
        HostedAddress address, ScimUser wanted, bool hasRoom, AuditScope audit, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(address.Domain).Adding(1), session => AddAsync(session, address, wanted, hasRoom, audit),
            outcome => outcome == ScimOutcome.Done ? ChangeNotice.OfAddress($"{address}") : default, cancellationToken);

    /// <param name="isActive">Null unless the request states it.</param>
    /// <param name="renamed">The new address, or null. The old one stays as an alias.</param>
    public Task<ScimOutcome> ChangeAsync(
        AccountRecord account, (ScimUser Before, ScimUser Wanted) user, bool? isActive, HostedAddress? renamed,
        AuditScope audit, CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.Of(account),
        async session =>
        {
            var ((before, wanted), tenant) = (user, account.Tenant);
            if (await FindAsync(session, account).ConfigureAwait(false) != before)
            {
                return ScimOutcome.Stale;
            }

            if (await IsNamesakeAsync(session, before, wanted).ConfigureAwait(false))
            {
                _ = await SetActiveAsync(session, tenant, before, isActive: false, audit).ConfigureAwait(false);
                return ScimOutcome.Namesake;
            }

            if (wanted.ExternalId != before.ExternalId
                && await IsTakenAsync(session, tenant, wanted).ConfigureAwait(false))
            {
                return ScimOutcome.ExternalIdTaken;
            }

            var change = renamed is null ? DirectoryChange.Done : await renames.RenameUserAsync(
                session, account, renamed.LocalPart, renamed.Domain, keepsAlias: true, Party.Provider)
                .ConfigureAwait(false);
            if (change != DirectoryChange.Done)
            {
                return change == DirectoryChange.AlreadyExists ? ScimOutcome.NameTaken : ScimOutcome.Stale;
            }

            await WriteAsync(session, tenant, before, wanted, isActive, audit).ConfigureAwait(false);
            if (renamed is not null)
            {
                DirectorySession.Announce(session, RenameStore.NoticeOf(account, renamed.LocalPart, renamed.Domain));
                _ = audit.Add("user.rename", tenant, account.Address, account.Id)
                    .Set("address", account.Address, renamed.ToString()).Set("keepAlias", null, true);
            }

            return ScimOutcome.Done;
        },
        static _ => default, cancellationToken);

    /// <summary>Also reaches a removed user, so that a restore does not let the leaver in.</summary>
    public Task DeactivateAsync(TenantId tenant, long id, AuditScope audit, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant),
            async session => await session.ListAsync(
                    "SELECT x.id, x.local_part || '@' || coalesce(x.removed_from, "
                    + "(SELECT name FROM domain WHERE id = x.domain)) FROM account x "
                    + $"WHERE {ScimStore.Id} = $2 AND abs(x.tenant) = $1 AND x.is_shared = 0",
                    row => new ScimUser(id, row.Text(1), IsActive: true) { Account = new(row.Number(0)) },
                    tenant.Value, id).ConfigureAwait(false) is [var user]
                && await SetActiveAsync(session, tenant, user, isActive: false, audit).ConfigureAwait(false),
            static _ => default, cancellationToken);

    private static ValueTask<ScimUser?> FindAsync(ISqlSession session, AccountRecord account) =>
        ScimStore.FindUserAsync(session, ScimSelection.ByRow(account.Tenant, account.Id.Value));

    private static ChangeNotice NoticeOf(ScimUser user) => ChangeNotice.OfAddress(user.UserName!);

    private static async ValueTask<bool> IsTakenAsync(ISqlSession session, TenantId tenant, ScimUser wanted) =>
        IdentityRules.Identifies(wanted.ExternalId, wanted.UserName!)
        && await ScimStore.FindUserAsync(session, ScimSelection.ByExternalId(tenant, wanted.ExternalId!))
            .ConfigureAwait(false) is not null;

    private async ValueTask<bool> IsNamesakeAsync(ISqlSession session, ScimUser before, ScimUser wanted) =>
        wanted.ExternalId is not null && wanted.ExternalId != before.ExternalId
        && IdentityRules.Identifies(before.ExternalId, before.UserName!)
        && await session.NumberAsync("SELECT reactivated FROM account WHERE id = $1", before.Account.Value)
            .ConfigureAwait(false) > (time.GetUtcNow() - IdentityRules.Probation).ToUnixTimeMilliseconds();

    private async ValueTask<ScimOutcome> AddAsync(
        ISqlSession session, HostedAddress address, ScimUser wanted, bool hasRoom, AuditScope audit)
    {
        var (domain, tenant, name) = (address.Domain, address.Domain.Tenant, address.LocalPart);
        var outcome = !await RenameStore.IsCurrentAsync(session, domain).ConfigureAwait(false) ? ScimOutcome.Stale
            : await session.IsNameInUseAsync(domain.Id, name).ConfigureAwait(false) ? ScimOutcome.NameTaken
            : await IsTakenAsync(session, tenant, wanted).ConfigureAwait(false) ? ScimOutcome.ExternalIdTaken
            : await session.UsersLeftAsync(tenant).ConfigureAwait(false) <= 0 ? ScimOutcome.TenantFull
            : await TryRestoreAsync(session, address, wanted, hasRoom).ConfigureAwait(false);
        if (outcome is null)
        {
            await session.InsertAccountsAsync(
                domain, [new(name, DisplayName: PersonName.Clean(wanted.DisplayName))], Party.Provider,
                time.GetUtcNow())
                .ConfigureAwait(false);
        }
        else if (outcome != ScimOutcome.Done)
        {
            return outcome.Value;
        }

        var account = (await session.FindAccountAsync(name, domain.Name).ConfigureAwait(false))!;
        if (outcome is null && IdentityRules.Identifies(wanted.ExternalId, account.Address))
        {
            await ReturnIdentityAsync(session, account, wanted.ExternalId!).ConfigureAwait(false);
        }

        _ = audit.Add(outcome is null ? "user.add" : "user.restore", tenant, account.Address)
            .Set("address", null, account.Address);
        var stored = await FindAsync(session, account).ConfigureAwait(false);
        await WriteAsync(session, tenant, stored!, wanted, wanted.IsActive, audit).ConfigureAwait(false);
        return ScimOutcome.Done;
    }

    /// <returns>Null if the request is not about a removed user who is still kept.</returns>
    private async ValueTask<ScimOutcome?> TryRestoreAsync(
        ISqlSession session, HostedAddress address, ScimUser wanted, bool hasRoom)
    {
        var last = await RemovedAccounts.FindAsync(session, address.LocalPart, address.Domain).ConfigureAwait(false);
        var same = await session.ListAsync(
            "SELECT id, removed FROM account WHERE tenant = $1 AND external_id = $2 AND removed + 0 >= 0 "
            + "AND is_shared = 0", static row => (Id: row.Number(0), Removed: row.Time(1)),
            -address.Domain.Tenant.Value, wanted.ExternalId ?? "").ConfigureAwait(false);
        var (id, removed) = same.FirstOrDefault(one => one.Id == last);
        if (!IdentityRules.Identifies(wanted.ExternalId, wanted.UserName!))
        {
            return (wanted.ExternalId is null ? last is not null : id != 0) ? ScimOutcome.MayBeRemoved : null;
        }

        if (id == 0 || !hasRoom)
        {
            return same.IsEmpty ? null : ScimOutcome.MayBeRemoved;
        }

        if (await RemovedAccounts.RestoreAsync(
            session, address.LocalPart, address.Domain.Name, time.GetUtcNow().ToUnixTimeMilliseconds())
            .ConfigureAwait(false) != DirectoryChange.Done)
        {
            return ScimOutcome.Stale;
        }

        _ = await IdentitySql.VoidLeaversAsync(session, [id], removed).ConfigureAwait(false);
        return ScimOutcome.Done;
    }

    /// <summary>
    /// A person who returns after the erasure gets the same id, but no role. The negated id keeps the administrator
    /// locked. An account without a random id was added beside a node of 0.7.0, which knows only its row number.
    /// </summary>
    private static async ValueTask ReturnIdentityAsync(ISqlSession session, AccountRecord account, string externalId)
    {
        var tenant = account.Tenant;
        if (account.PermanentId >= IdentityRules.RandomIdMin
            && await FormerUserStore.FindAsync(session, tenant, externalId).ConfigureAwait(false) is { } former
            && await IdentitySql.FindAccountAsync(session, tenant, former.Id).ConfigureAwait(false) is null)
        {
            _ = await session.RunAsync(
                "UPDATE administrator SET person = -person WHERE tenant = $1 AND person = $2", tenant.Value, former.Id)
                .ConfigureAwait(false);
            await IdentitySql.AssumeAsync(session, tenant, account.Id.Value, former.Id).ConfigureAwait(false);
            _ = await IdentitySql.VoidLeaversAsync(session, [account.Id.Value], former.Removed).ConfigureAwait(false);
        }
    }

    private async ValueTask WriteAsync(
        ISqlSession session, TenantId tenant, ScimUser before, ScimUser wanted, bool? isActive, AuditScope audit)
    {
        var (id, address, name) = (before.Account, before.UserName!, PersonName.Clean(wanted.DisplayName));
        if (isActive is { } stated)
        {
            _ = await SetActiveAsync(session, tenant, before, stated, audit).ConfigureAwait(false);
        }

        if (name != before.DisplayName)
        {
            _ = await UserStore.SetNameAsync(session, tenant, id, name).ConfigureAwait(false);
            _ = audit.Add("user.name", tenant, address, id).Set("name", before.DisplayName, name);
            DirectorySession.Announce(session, NoticeOf(before));
        }

        if ((before.ExternalId, before.GivenName, before.FamilyName, before.IsNameReleased)
            != (wanted.ExternalId, wanted.GivenName, wanted.FamilyName, wanted.IsNameReleased))
        {
            _ = await session.RunAsync(
                "UPDATE account SET external_id = $2, given_name = $3, family_name = $4, name_released = $5 "
                + "WHERE id = $1",
                id.Value, wanted.ExternalId, wanted.GivenName, wanted.FamilyName, wanted.IsNameReleased ? 1L : 0L)
                .ConfigureAwait(false);
            _ = audit.Add("user.scim", tenant, address, id).Set("externalId", before.ExternalId, wanted.ExternalId)
                .Set("givenName", before.GivenName, wanted.GivenName)
                .Set("familyName", before.FamilyName, wanted.FamilyName)
                .Set("nameReleased", before.IsNameReleased, wanted.IsNameReleased);
        }
    }

    /// <returns>False if the provider had that value already.</returns>
    private async ValueTask<bool> SetActiveAsync(
        ISqlSession session, TenantId tenant, ScimUser user, bool isActive, AuditScope audit)
    {
        if (await SuspensionStore.SetAsync(session, user.Account.Value, Party.Provider, !isActive).ConfigureAwait(false)
            is not { IsChange: true } change)
        {
            return false;
        }

        change.Describe(audit.Add(isActive ? "user.resume" : "user.suspend", tenant, user.UserName!, user.Account));
        DirectorySession.Announce(session, NoticeOf(user));
        if (isActive)
        {
            _ = await session.RunAsync(
                "UPDATE account SET reactivated = $2 WHERE id = $1", user.Account.Value,
                time.GetUtcNow().ToUnixTimeMilliseconds()).ConfigureAwait(false);
        }
        else
        {
            _ = await IdentitySql.VoidLeaversAsync(session, [user.Account.Value], time.GetUtcNow())
                .ConfigureAwait(false);
        }

        return true;
    }
}
