using System.Collections.Immutable;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.Backups;

/// <summary>Where an entry of a backup is in the running store.</summary>
/// <param name="Record">Null if the entry is left out.</param>
/// <param name="Obstacle">Why it is left out.</param>
internal sealed record Placed<T>(T? Record, bool IsNew = false, string? Obstacle = null)
    where T : class;

/// <summary>
/// Finds the tenant, domains and users of one backup in the running store, and adds those that are missing. It never
/// changes an entry that exists. In a backup of this same store, ids identify what has been renamed since.
/// </summary>
internal sealed class DirectoryRestore(ISqlEngine engine, TimeProvider time, BackupStart start, bool isSameStore)
{
    private const string GivenAway =
        "the address was given to a new user. If that is the same person, use \"mailbox restore-backup\"";

    private const string SetLimits = "SET storage_octets = $2, warning_percent = $3, retention_days = $4 WHERE id = $1";

    private const string SetPasswords =
        "UPDATE account SET salt = $2, iterations = $3, stored_key = $4, server_key = $5, foreign_hash = $6, "
        + "app_passwords = $7, credential_version = credential_version + $8, suspended = $9, "
        + "suspended_by_host = $10, restored_from = $11 WHERE id = $1";

    public static async Task<DirectoryRestore> OpenAsync(
        ISqlEngine engine, TimeProvider time, BackupStart start, CancellationToken cancellationToken) => new(
        engine, time, start,
        start.History == await engine.ReadAsync(
            static session => session.FindAsync(
                "SELECT id FROM history ORDER BY number DESC LIMIT 1", static row => row.Text(0)),
            cancellationToken).ConfigureAwait(false));

    /// <summary>True if the account is the one that was saved, so that its folders have the same ids.</summary>
    public bool IsSame(SavedUser saved, AccountRecord user) => isSameStore && saved.Id == user.Id.Value;

    /// <summary>Returns the tenant's id, or null if it does not exist yet.</summary>
    public ValueTask<TenantId?> FindTenantAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(FindTenantAsync, cancellationToken);

    /// <summary>Adds the tenant if it is missing.</summary>
    public Task<TenantId> PlaceTenantAsync(CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            PlaceTenantAsync, _ => start.Tenant.Scripts.Length > 0 ? ChangeNotice.Everything : default,
            cancellationToken);

    /// <summary>
    /// Returns the saved account under its present address, or null if it is gone or cannot be known.
    /// </summary>
    public async ValueTask<AccountRecord?> FindSameAsync(SavedUser user, CancellationToken cancellationToken) =>
        isSameStore
            ? await engine.ReadAsync(session => session.FindAccountAsync(new AccountId(user.Id)), cancellationToken)
                .ConfigureAwait(false)
            : null;

    /// <summary>Adds the domain, and its tenant, if it is missing.</summary>
    public Task<Placed<DomainRecord>> PlaceAsync(SavedDomain domain, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            session => PlaceAsync(session, domain),
            static placed => placed.IsNew ? ChangeNotice.Everything : default, cancellationToken);

    /// <summary>Adds the user if the address is free. A removed user who is still kept comes back instead.</summary>
    public Task<Placed<AccountRecord>> PlaceAsync(
        SavedUser user, Placed<DomainRecord> domain, CancellationToken cancellationToken) => engine.ChangeAsync(
        session => PlaceAsync(session, user, domain.Record!, domain.IsNew),
        placed => placed.IsNew ? new ChangeNotice(user.Scripts.Length > 0 ? "" : domain.Record!.Name, Limits: true)
            : default,
        cancellationToken);

    /// <summary>Adds the aliases whose names are free, and returns their number.</summary>
    /// <param name="adding">Receives their names before the commit.</param>
    public Task<int> AddAsync(
        SavedAlias[] aliases, DomainRecord domain, Action<string[]> adding, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            async session =>
            {
                var taken = await session.TakenNamesAsync(
                    domain.Id, [.. aliases.Select(static alias => Folded.LocalPart(alias.LocalPart))])
                    .ConfigureAwait(false);
                var free = aliases.Where(alias => taken.Add(Folded.LocalPart(alias.LocalPart))).ToArray();
                List<(string, ImmutableArray<string>)> rows = [];
                foreach (var (name, targets) in free)
                {
                    rows.Add((name, await AddressesAsync(session, domain.Tenant, targets).ConfigureAwait(false)));
                }

                await session.InsertAliasesAsync(domain.Id, rows).ConfigureAwait(false);
                adding(Array.ConvertAll(free, static alias => alias.LocalPart));
                return free.Length;
            },
            added => new ChangeNotice(added > 0 ? domain.Name : null), cancellationToken);

    private static ValueTask<int> SetLimitsAsync(ISqlSession session, string table, long id, MailboxLimits limits) =>
        session.RunAsync(
            $"UPDATE {table} {SetLimits}", id, limits.StorageOctets, limits.WarningPercent, limits.RetentionDays);

    private ValueTask<ImmutableArray<string>> AddressesAsync(
        ISqlSession session, TenantId tenant, SavedTarget[] targets) => isSameStore
        ? SavedTargets.FollowAsync(session, tenant, targets)
        : new(targets.Select(static target => target.Address).ToImmutableArray());

    private async ValueTask SetAsync(ISqlSession session, AccountRecord account, SavedUser user)
    {
        var (id, saved) = (account.Id.Value, user.Passwords);
        _ = await session.RunAsync(
            SetPasswords, id, saved.Salt, saved.Iterations, saved.StoredKey, saved.ServerKey, saved.ForeignHash,
            saved.AppPasswords, saved.Version, user.IsSuspended, user.IsSuspendedByHost ? 1L : 0L,
            isSameStore ? user.Id : 0L).ConfigureAwait(false);
        _ = await SetLimitsAsync(session, "account", id, user.Limits).ConfigureAwait(false);
        if (user.Forwarding.Length > 0
            && await session.FindAliasAsync(account.LocalPart, account.DomainName).ConfigureAwait(false) is null)
        {
            var targets = await AddressesAsync(session, account.Tenant, user.Forwarding).ConfigureAwait(false);
            await session.InsertAliasesAsync(account.Domain, [(account.LocalPart, targets)]).ConfigureAwait(false);
        }

        if (user.Policy is { } policy)
        {
            await policy.InsertAsync(session, account.Id.Mailbox).ConfigureAwait(false);
        }

        await SavedScripts.InsertAsync(session, SieveOwner.Of(account.Id.Mailbox), user.Scripts).ConfigureAwait(false);
        if (user.Reply is { } reply)
        {
            _ = await session.RunAsync(
                "INSERT INTO auto_reply (mailbox, subject, text, starts, ends) VALUES ($1, $2, $3, $4, $5) "
                + "ON CONFLICT DO NOTHING", id, reply.Subject, reply.Text, reply.Starts, reply.Ends)
                .ConfigureAwait(false);
        }
    }

    private async ValueTask<TenantId?> FindTenantAsync(ISqlSession session) =>
        isSameStore && await session.FindTenantAsync(new(start.Tenant.Id)).ConfigureAwait(false) is { } same ? same.Id
        : await session.NumberAsync("SELECT id FROM tenant WHERE folded = $1", Folded.Tenant(start.Tenant.Name))
            .ConfigureAwait(false) is { } named ? new TenantId(named) : null;

    private async ValueTask<TenantId> PlaceTenantAsync(ISqlSession session)
    {
        if (await FindTenantAsync(session).ConfigureAwait(false) is { } found)
        {
            return found;
        }

        var (saved, terms) = (start.Tenant, start.Tenant.Terms);
        var id = await session.InsertTenantAsync(saved.Name).ConfigureAwait(false);
        if (start.TenantPolicy is { } policy)
        {
            await policy.InsertAsync(session, new TenantId(id)).ConfigureAwait(false);
        }

        _ = await session.RunAsync(
            "UPDATE tenant SET is_suspended = $2, total_octets = $3, users_max = $4, dmarc = $5, search_index = $6, "
            + "requires_second_factor = $7 WHERE id = $1",
            id, terms.IsSuspended ? 1 : 0, terms.TotalOctets, terms.UsersMax, (int)terms.Dmarc,
            terms.HasSearchIndex ? 1 : 0, saved.RequiresSecondFactor).ConfigureAwait(false);
        _ = await SetLimitsAsync(session, "tenant", id, saved.Limits).ConfigureAwait(false);
        await SavedScripts.InsertAsync(session, SieveOwner.Of(new TenantId(id)), saved.Scripts).ConfigureAwait(false);
        return new(id);
    }

    private async ValueTask<Placed<DomainRecord>> PlaceAsync(ISqlSession session, SavedDomain saved)
    {
        var renamed = !isSameStore ? null
            : await session.FindAsync("SELECT name FROM domain WHERE id = $1", static row => row.Text(0), saved.Id)
                .ConfigureAwait(false);
        if ((await session.FindDomainAsync(renamed ?? saved.Name).ConfigureAwait(false)
            ?? await session.FindDomainAsync(ImportPlan.OtherForm(saved.Name)).ConfigureAwait(false)) is { } found)
        {
            // A single mailbox follows a domain that was moved. Otherwise, mail never goes to another tenant (I9).
            return found.Tenant == await FindTenantAsync(session).ConfigureAwait(false)
                || (renamed is not null && start.Mailbox is not null)
                    ? new(found)
                    : new(null, Obstacle: "the domain belongs to another tenant now");
        }

        var tenant = await session.FindTenantAsync(await PlaceTenantAsync(session).ConfigureAwait(false))
            .ConfigureAwait(false);
        var added = await session.InsertDomainAsync(tenant!.Name, saved.Name, time.GetUtcNow()).ConfigureAwait(false);
        _ = await SetLimitsAsync(session, "domain", added.Id.Value, saved.Limits).ConfigureAwait(false);
        _ = await session.RunAsync(
            "UPDATE domain SET was_claimed = $2 WHERE id = $1", added.Id.Value, saved.WasClaimed ? 1L : 0L)
            .ConfigureAwait(false);
        _ = await DomainSettingStore.SetRelayAsync(session, added.Id, saved.Relay).ConfigureAwait(false);
        return new(added, IsNew: true);
    }

    /// <summary>
    /// True if the account that has the saved user's address may be another person's. It gets the saved mail only if
    /// the operator names the mailbox. The ids in a backup of another store mean nothing here.
    /// </summary>
    private async ValueTask<bool> IsSuccessorAsync(ISqlSession session, SavedUser saved, long account) =>
        isSameStore && start.Mailbox is null && account != saved.Id
        && await session.NumberAsync("SELECT id FROM account WHERE id = $1 AND restored_from = $2", account, saved.Id)
            .ConfigureAwait(false) is null;

    private async ValueTask<Placed<AccountRecord>> PlaceAsync(
        ISqlSession session, SavedUser user, DomainRecord domain, bool isNewDomain)
    {
        var (now, isPostmaster) = (time.GetUtcNow(), Folded.LocalPart(user.LocalPart) == ImportPlan.Postmaster);
        var found = await FindAsync().ConfigureAwait(false);
        var isPresent = found is not null && !(isNewDomain && isPostmaster);
        if (isPresent && isSameStore && found!.Id.Value != user.Id && found.Id.Value < start.NextAccount)
        {
            return new(null, Obstacle: "another user has been renamed to this address");
        }

        var holder = found?.Id.Value
            ?? await RemovedAccounts.FindAsync(session, user.LocalPart, domain).ConfigureAwait(false);
        if (!isPostmaster && holder is { } id && await IsSuccessorAsync(session, user, id).ConfigureAwait(false))
        {
            return new(null, Obstacle: GivenAway);
        }

        if (isPresent)
        {
            return new(found);
        }

        if (await RemovedAccounts.RestoreAsync(session, user.LocalPart, domain.Name, now.ToUnixTimeMilliseconds())
            .ConfigureAwait(false) == DirectoryChange.Done)
        {
            return new(await FindAsync().ConfigureAwait(false), IsNew: true);
        }

        if (found is null)
        {
            if (await session.IsNameInUseAsync(domain.Id, user.LocalPart).ConfigureAwait(false))
            {
                return new(null, Obstacle: "the address is an alias now");
            }

            if (!isPostmaster && await session.UsersLeftAsync(domain.Tenant).ConfigureAwait(false) <= 0)
            {
                return new(null, Obstacle: "the tenant has reached its user limit");
            }

            await session.InsertAccountsAsync(domain, [new(user.LocalPart)], now).ConfigureAwait(false);
            found = await FindAsync().ConfigureAwait(false)
                ?? throw new StoreUnavailableException($"{domain.Name} was renamed or removed during the restore.");
        }

        await SetAsync(session, found, user).ConfigureAwait(false);
        return new(found, IsNew: true);

        ValueTask<AccountRecord?> FindAsync() => session.FindAccountAsync(user.LocalPart, domain.Name);
    }
}
