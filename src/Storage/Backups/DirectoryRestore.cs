using System.Collections.Immutable;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Storage.Backups;

/// <summary>Where an entry of a backup is in the running store.</summary>
/// <param name="Record">Null if the entry is left out.</param>
/// <param name="Obstacle">Why it is left out.</param>
internal sealed record Placed<T>(T? Record, bool IsNew = false, string? Obstacle = null)
    where T : class
{
    /// <summary>The entry is missing, and the operator does not want it back.</summary>
    public bool StaysRemoved { get; init; }

    public SettingNote[] Notes { get; init; } = [];

    /// <summary>The local parts of the aliases that returned together with a removed domain's first user.</summary>
    public ImmutableArray<string> Aliases { get; init; } = [];
}

/// <summary>The account that gets a saved user's mail.</summary>
internal sealed record RestoredUser(MailboxId Mailbox, string Address)
{
    public static RestoredUser Of(AccountRecord account) => new(account.Id.Mailbox, account.Address);
}

/// <summary>
/// Finds the tenant, domains and users of one backup in the running store, and adds those that are missing. It never
/// changes an entry that exists. In a backup of this same store, ids identify what has been renamed since.
/// </summary>
/// <remarks>A dry run takes the same steps without writing, and gives new entries an id that no row has.</remarks>
/// <param name="revives">If false, nothing that is missing is added.</param>
internal sealed class DirectoryRestore(
    ISqlEngine engine, TimeProvider time, BackupStart start, bool isSameStore, WriteOptions options, bool revives)
{
    private const string GivenAway =
        "the address was given to a new user. If that is the same person, use \"mailbox restore-backup\"";

    private const string AliasTable = "alias";

    /// <summary>A removed domain's aliases have the same negated id as its accounts.</summary>
    private const string ListHiddenAliases =
        "SELECT l.local_part FROM account a JOIN alias l ON l.domain = a.domain WHERE a.id = $1 AND a.domain < 0";

    /// <summary>Bounds the memory of <see cref="_postponed"/> to about 200 MB.</summary>
    private const int PostponedRowsMax = 500_000;

    /// <summary>The settings that name other users, until all users of a new tenant are there.</summary>
    private readonly List<(SettingsOwner Owner, SavedSettings Settings)> _postponed = [];

    private int _postponedRows;
    private bool _isTenantNew;

    /// <summary>The users that a dry run would have added so far.</summary>
    private long _plannedUsers;

    /// <summary>The declared columns of the current domain's aliases, which are added after the domain.</summary>
    private ILookup<string?, SavedRow>? _aliasRows;

    private DirectoryScope TenantScope =>
        DirectoryScope.OfTenant(start.Tenant.Name) with { Tenants = isSameStore ? [start.Tenant.Id] : [] };

    public static async Task<DirectoryRestore> OpenAsync(
        ISqlEngine engine, TimeProvider time, BackupStart start, WriteOptions options, bool revives,
        CancellationToken cancellationToken) => new(
        engine, time, start,
        start.History == await engine.ReadAsync(
            static session => session.FindAsync(
                "SELECT id FROM history ORDER BY number DESC LIMIT 1", static row => row.Text(0)),
            cancellationToken).ConfigureAwait(false),
        options, revives);

    /// <summary>True if the account is the one that was saved, so that its folders have the same ids.</summary>
    public bool IsSame(SavedUser saved, RestoredUser user) => isSameStore && saved.Id == user.Mailbox.Value;

    /// <summary>Returns the tenant's id, or null if it does not exist yet.</summary>
    public ValueTask<TenantId?> FindTenantAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(FindTenantAsync, cancellationToken);

    /// <summary>Adds the tenant if it is missing.</summary>
    public Task<Placed<TenantRecord>> PlaceTenantAsync(CancellationToken cancellationToken) => ChangeAsync(
        TenantScope.Adding(), PlaceTenantAsync, static _ => default, cancellationToken);

    /// <summary>Returns the saved settings that an existing entry lacks.</summary>
    public async ValueTask<string[]> CompareAsync(
        SettingsOwner owner, SavedSettings settings, CancellationToken cancellationToken)
    {
        settings.OpenCredentials(owner.Kind, options.Secrets);
        var notes = await engine.ReadAsync(
            session => new SettingsWriter(session, owner, options with { IsDryRun = true }, null).WriteAsync(settings),
            cancellationToken).ConfigureAwait(false);
        return [.. notes.Where(static note => note.Problem is null).Select(static note => note.Setting)];
    }

    /// <summary>Returns the present names of the addresses that were renamed, by their folded saved names.</summary>
    public async ValueTask<Dictionary<string, string>> FindRenamedAsync(
        TenantId tenant, SavedTarget[] saved, CancellationToken cancellationToken) => saved.Length == 0 ? [] : saved
        .Zip(await engine.ReadAsync(session => AddressesAsync(session, tenant, saved), cancellationToken)
            .ConfigureAwait(false))
        .Where(static pair => pair.First.Address != pair.Second)
        .GroupBy(static pair => DomainName.FoldAddress(pair.First.Address), static pair => pair.Second)
        .ToDictionary(static names => names.Key, static names => names.First());

    /// <summary>
    /// Returns the saved account under its present address, or null if it is gone or cannot be known.
    /// </summary>
    public ValueTask<AccountRecord?> FindSameAsync(SavedUser user, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
                (isSameStore ? await session.FindAccountAsync(new AccountId(user.Id)).ConfigureAwait(false) : null)
                ?? await FindPersonAsync(session, user).ConfigureAwait(false),
            cancellationToken);

    /// <summary>Adds the domain, and its tenant, if it is missing.</summary>
    public Task<Placed<DomainRecord>> PlaceAsync(SavedDomain domain, CancellationToken cancellationToken)
    {
        // The restore of one mailbox adds no aliases, and the address of a group is one.
        if (start.Mailbox is not null)
        {
            _ = domain.Settings.Remove("group_address");
        }

        _ = domain.Settings.Remove(AliasTable, out var rows);
        _aliasRows = rows?.ToLookup(static row => row.GetValueOrDefault("folded"));
        return ChangeAsync(
            TenantScope.Adding() with { DomainNames = [domain.Name] }, session => PlaceAsync(session, domain),
            placed => placed.IsNew ? ChangeNotice.OfDomain(domain.Name, SettingsOwner.AllTopics) : default,
            cancellationToken);
    }

    /// <summary>Adds the user if the address is free. A removed user who is still kept comes back instead.</summary>
    public Task<Placed<RestoredUser>> PlaceAsync(
        SavedUser user, Placed<DomainRecord> domain, CancellationToken cancellationToken) => ChangeAsync(
        DirectoryScope.Of(domain.Record!).Adding(1),
        session => PlaceAsync(session, user, domain.Record!, domain.IsNew),
        placed => placed.IsNew ? ChangeNotice.OfMember(domain.Record!.Tenant, user.LocalPart, domain.Record.Name)
            : default,
        cancellationToken);

    /// <summary>Returns the local parts of the aliases that are missing, and adds them if that is wanted.</summary>
    /// <param name="adding">Receives their names before the commit.</param>
    public Task<string[]> AddAsync(
        SavedAlias[] aliases, DomainRecord domain, Action<string[]> adding, CancellationToken cancellationToken) =>
        ChangeAsync(
            DirectoryScope.Of(domain),
            async session =>
            {
                var taken = await session.TakenNamesAsync(
                    domain.Id, [.. aliases.Select(static alias => Folded.LocalPart(alias.LocalPart))])
                    .ConfigureAwait(false);
                var free = aliases.Where(alias => taken.Add(Folded.LocalPart(alias.LocalPart))).ToArray();
                var names = Array.ConvertAll(free, static alias => alias.LocalPart);
                if (revives && !options.IsDryRun)
                {
                    await InsertAsync(session, domain, free).ConfigureAwait(false);
                    adding(names);
                }

                return names;
            },
            names => names.Length > 0 ? ChangeNotice.OfDomain(domain.Name) : default, cancellationToken);

    /// <summary>Writes the settings that had to wait for all users. Returns those that were left out.</summary>
    public async Task<List<SettingNote>> FinishAsync(CancellationToken cancellationToken)
    {
        List<SettingNote> problems = [];
        foreach (var (owner, settings) in _postponed)
        {
            var notes = await ChangeAsync(
                TenantScope, session => WriteAsync(session, owner, settings),
                _ => owner.ToNotice().And(
                    owner.Kind == OwnerKind.User ? ChangeNotice.OfDomain(owner.Name.Split('@')[^1]) : default),
                cancellationToken).ConfigureAwait(false);
            problems.AddRange(notes.Where(static note => note.Problem is not null));
        }

        return problems;
    }

    /// <summary>Takes the rows that name other users out of the settings, for <see cref="FinishAsync"/>.</summary>
    private List<SettingNote> Postpone(SettingsOwner owner, SavedSettings settings)
    {
        List<SettingNote> notes = [];
        foreach (var copied in CopiedTable.Of(owner.Kind).Where(copied => _isTenantNew && copied.Table.NamesUsers))
        {
            if (settings.TryGetValue(copied.Table.Name, out var rows)
                && (_postponedRows += rows.Count) <= PostponedRowsMax && settings.Remove(copied.Table.Name))
            {
                _postponed.Add((owner, new() { [copied.Table.Name] = rows }));
                notes.Add(new(owner.Name, copied.Feature, null));
            }
        }

        return notes;
    }

    private Task<T> ChangeAsync<T>(
        DirectoryScope scope, Func<ISqlSession, ValueTask<T>> change, Func<T, ChangeNotice> notice,
        CancellationToken cancellationToken) =>
        options.IsDryRun
            ? engine.ReadAsync(change, cancellationToken).AsTask()
            : engine.ChangeAsync(scope, change, notice, cancellationToken);

    private ValueTask<SettingNote[]> WriteAsync(ISqlSession session, SettingsOwner owner, SavedSettings settings)
    {
        settings.Decrypt(owner.Kind, options.Secrets);
        return new SettingsWriter(session, owner, options with { IsTenantNew = _isTenantNew }, null)
            .WriteAsync(settings);
    }

    private async ValueTask InsertAsync(ISqlSession session, DomainRecord domain, SavedAlias[] aliases)
    {
        List<(string, ImmutableArray<string>)> rows = [];
        List<SavedRow> columns = [];
        foreach (var (name, targets) in aliases)
        {
            rows.Add((name, await AddressesAsync(session, domain.Tenant, targets).ConfigureAwait(false)));
            columns.AddRange(_aliasRows?[Folded.LocalPart(name)] ?? []);
        }

        await session.InsertAliasesAsync(domain.Id, rows).ConfigureAwait(false);
        _ = await WriteAsync(
            session, new(OwnerKind.Domain, domain.Id.Value, domain.Name), new() { [AliasTable] = columns })
            .ConfigureAwait(false);
    }

    private ValueTask<ImmutableArray<string>> AddressesAsync(
        ISqlSession session, TenantId tenant, SavedTarget[] targets) => isSameStore
        ? SavedTargets.FollowAsync(session, tenant, targets)
        : new(targets.Select(static target => target.Address).ToImmutableArray());

    /// <param name="postmaster">The account that came with a new domain, if the user is its postmaster.</param>
    /// <returns>The id of the account.</returns>
    private async ValueTask<long> InsertAsync(
        ISqlSession session, DomainRecord domain, SavedUser user, AccountRecord? postmaster)
    {
        if (postmaster is null)
        {
            await session.InsertAccountsAsync(domain, [new(user.LocalPart)], Party.Host, time.GetUtcNow())
                .ConfigureAwait(false);
        }

        var account = await session.FindAccountAsync(user.LocalPart, domain.Name).ConfigureAwait(false)
            ?? throw new StoreUnavailableException($"{domain.Name} was renamed or removed during the restore.");
        _ = await session.RunAsync(
            "UPDATE account SET suspended = $2, restored_from = $3 WHERE id = $1", account.Id.Value, user.IsSuspended,
            isSameStore ? user.Id : 0L).ConfigureAwait(false);
        if (user.Forwarding.Length > 0
            && await session.FindAliasAsync(account.LocalPart, account.DomainName).ConfigureAwait(false) is null)
        {
            await InsertAsync(session, domain, [new(account.LocalPart, user.Forwarding)]).ConfigureAwait(false);
        }

        await SavedScripts.InsertAsync(session, SieveOwner.Of(account.Id.Mailbox), user.Scripts, isSameStore)
            .ConfigureAwait(false);
        return account.Id.Value;
    }

    private async ValueTask<TenantId?> FindTenantAsync(ISqlSession session) =>
        isSameStore && await session.FindTenantAsync(new(start.Tenant.Id)).ConfigureAwait(false) is { } same ? same.Id
        : await session.NumberAsync("SELECT id FROM tenant WHERE folded = $1", Folded.Tenant(start.Tenant.Name))
            .ConfigureAwait(false) is { } named ? new TenantId(named) : null;

    private async ValueTask<Placed<TenantRecord>> PlaceTenantAsync(ISqlSession session)
    {
        var (saved, id) = (start.Tenant, SettingsOwner.Absent);
        if (await FindTenantAsync(session).ConfigureAwait(false) is { } found)
        {
            return new(await session.FindTenantAsync(found).ConfigureAwait(false));
        }

        if (!revives)
        {
            return new(Record: null) { StaysRemoved = true };
        }

        if (!options.IsDryRun)
        {
            id = await session.InsertTenantAsync(saved.Name).ConfigureAwait(false);
            DirectorySession.Announce(session, ChangeNotice.Of(new TenantId(id), Topics.Directory | Topics.Limits));
            await SavedScripts.InsertAsync(session, SieveOwner.Of(new TenantId(id)), saved.Scripts)
                .ConfigureAwait(false);
        }

        _isTenantNew = true;
        var paused = PauseSync(saved);
        var notes = await WriteAsync(session, new(OwnerKind.Tenant, id, saved.Name), saved.Settings)
            .ConfigureAwait(false);
        return new(new(new(id), saved.Name), IsNew: true) { Notes = [.. notes, .. paused] };
    }

    /// <summary>A sync would give the addresses of users who are not restored yet to new accounts.</summary>
    private static SettingNote[] PauseSync(SavedTenant saved) =>
        saved.Settings.GetValueOrDefault("tenant_directory") is [var directory] && directory.Remove("next_sync")
            ? [new(saved.Name, "automatic directory sync", "run \"directory sync\" once all users are restored")]
            : [];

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

        if (!revives)
        {
            return new(Record: null) { StaysRemoved = true };
        }

        var tenant = await PlaceTenantAsync(session).ConfigureAwait(false);
        var added = options.IsDryRun ? new DomainRecord(new(SettingsOwner.Absent), tenant.Record!.Id, saved.Name)
            : await session.InsertDomainAsync(
                tenant.Record!.Name, saved.Name, Party.Host, time.GetUtcNow(), isNew: false).ConfigureAwait(false);

        // A removed domain that is still kept gets its own keys back with its users. The saved ones may be outdated.
        if (await RemovedAccounts.FindAsync(session, ImportPlan.Postmaster, added).ConfigureAwait(false) is not null)
        {
            _ = saved.Settings.Remove(SecretColumns.DkimKey.Table);
        }

        var notes = await WriteAsync(session, new(OwnerKind.Domain, added.Id.Value, added.Name), saved.Settings)
            .ConfigureAwait(false);
        return new(added, IsNew: true) { Notes = start.Mailbox is null ? notes : [.. tenant.Notes, .. notes] };
    }

    /// <summary>
    /// True if the account that has the saved user's address may be another person's. It gets the saved mail only if
    /// the operator names the mailbox. In another store, only the provider's ids can show that.
    /// </summary>
    private async ValueTask<bool> IsSuccessorAsync(ISqlSession session, SavedUser saved, long account) =>
        start.Mailbox is null && (isSameStore
            ? account != saved.Id && await session.NumberAsync(
                "SELECT id FROM account WHERE id = $1 AND restored_from = $2", account, saved.Id)
                .ConfigureAwait(false) is null
            : await SavedIds.IsNamesakeAsync(session, account, OwnRowOf(saved)).ConfigureAwait(false));

    private static SavedRow? OwnRowOf(SavedUser user) => user.Settings.GetValueOrDefault("account")?.FirstOrDefault();

    /// <summary>Finds a user by the permanent id. A row number from another store proves nothing.</summary>
    private async ValueTask<AccountRecord?> FindPersonAsync(ISqlSession session, SavedUser user) =>
        SavedIds.Of(OwnRowOf(user)) is { } id && (isSameStore || id >= IdentityRules.RandomIdMin)
        && await FindTenantAsync(session).ConfigureAwait(false) is { } tenant
        && await IdentitySql.FindAccountAsync(session, tenant, id).ConfigureAwait(false) is { } account
            ? await session.FindAccountAsync(new AccountId(account)).ConfigureAwait(false) : null;

    private async ValueTask<Placed<RestoredUser>> PlaceAsync(
        ISqlSession session, SavedUser user, DomainRecord domain, bool isNewDomain)
    {
        var isPostmaster = Folded.LocalPart(user.LocalPart) == ImportPlan.Postmaster;
        var found = await session.FindAccountAsync(user.LocalPart, domain.Name).ConfigureAwait(false);
        if (found is null && !revives)
        {
            return new(Record: null) { StaysRemoved = true };
        }

        var isPresent = found is not null && !(isNewDomain && isPostmaster);
        if (isPresent && isSameStore && found!.Id.Value != user.Id && found.Id.Value < start.NextAccount)
        {
            return new(null, Obstacle: "another user has been renamed to this address");
        }

        var removed = await RemovedAccounts.FindAsync(session, user.LocalPart, domain).ConfigureAwait(false);
        if (!isPostmaster && (found?.Id.Value ?? removed) is { } id
            && await IsSuccessorAsync(session, user, id).ConfigureAwait(false))
        {
            return new(null, Obstacle: GivenAway);
        }

        if (isPresent)
        {
            return new(RestoredUser.Of(found!));
        }

        if (found is null && await session.IsNameInUseAsync(domain.Id, user.LocalPart).ConfigureAwait(false))
        {
            return new(null, Obstacle: "the address is an alias now");
        }

        if (!isPostmaster && await session.UsersLeftAsync(domain.Tenant).ConfigureAwait(false) <= _plannedUsers)
        {
            return new(null, Obstacle: "the tenant has reached its user limit");
        }

        _plannedUsers += options.IsDryRun && !isPostmaster ? 1 : 0;
        var address = $"{user.LocalPart}@{domain.Name}";
        if (removed is { } kept)
        {
            var aliases = await session.ListAsync(ListHiddenAliases, static row => row.Text(0), kept)
                .ConfigureAwait(false);
            if (options.IsDryRun || await RemovedAccounts.RestoreAsync(
                session, user.LocalPart, domain.Name, time.GetUtcNow().ToUnixTimeMilliseconds())
                .ConfigureAwait(false) == DirectoryChange.Done)
            {
                return new(new(new(kept), address), IsNew: true) { Aliases = aliases };
            }
        }

        var added = options.IsDryRun ? SettingsOwner.Absent
            : await InsertAsync(session, domain, user, found).ConfigureAwait(false);
        var owner = new SettingsOwner(OwnerKind.User, added, address);
        var postponed = Postpone(owner, user.Settings);
        var notes = await WriteAsync(session, owner, user.Settings).ConfigureAwait(false);
        return new(new(new(added), address), IsNew: true) { Notes = [.. notes, .. postponed] };
    }
}
