using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Accounts.References;
using MailCluster.Storage.Stores.Accounts.Renames;
using MailCluster.Storage.Stores.Sharing;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts.Ldap;

/// <summary>
/// Reads a tenant's users and aliases for a sync, and writes its steps. Both happen in short transactions, so that mail
/// is committed in between. Each write checks again what the plan assumed, and skips a step that no longer fits.
/// </summary>
internal sealed class DirectorySyncStore(ISqlEngine engine, TimeProvider time, RuleRewriter? rules = null)
{
    /// <summary>Users, aliases and targets per transaction: a few milliseconds of work.</summary>
    internal const int BatchRows = 500;

    private const int PageRows = 2000;

    private const string ListUsers =
        $"SELECT id, local_part, {SuspensionStore.Columns}, directory_no_login, "
        + "display_name, is_shared FROM account WHERE domain = $1 AND folded > $2 ORDER BY folded LIMIT $3";

    private const string ListAliases =
        "SELECT l.local_part, l.from_directory, t.target, l.from_group, (SELECT g.directory_key FROM group_address a "
        + "JOIN user_group g ON g.id = a.user_group WHERE a.domain = $1 AND a.folded = l.folded) "
        + "FROM (SELECT folded, local_part, from_directory, from_group FROM alias "
        + "WHERE domain = $1 AND folded > $2 ORDER BY folded LIMIT $3) l LEFT JOIN alias_target t ON t.domain = $1 "
        + "AND t.folded = l.folded ORDER BY l.folded, t.position";

    private const string Retarget =
        "UPDATE alias_target SET target = $5 WHERE domain = $1 AND folded = $2 AND position = $3 AND target = $4";

    private const string Changed = "UPDATE account SET credential_version = credential_version + 1, ";
    private const string OfUser = " WHERE id = $1 AND domain = $2";

    private const string SetLogin = Changed + "directory_no_login = $3, is_shared = $3, was_personal = $3" + OfUser;

    private const string SetName = "UPDATE account SET display_name = $3, folded_name = $4" + OfUser;

    // App passwords share the salt of the password, so it stays while there are any.
    private const string Link =
        Changed + "directory_key = $3, stored_key = NULL, server_key = NULL, foreign_hash = NULL, "
        + "display_name = coalesce($5, display_name), folded_name = coalesce($6, folded_name), "
        + "salt = CASE WHEN app_passwords IS NULL THEN NULL ELSE salt END" + OfUser + " AND folded = $4";

    /// <summary>Splits the steps into transactions, each with one action in one domain.</summary>
    public static IEnumerable<List<SyncStep>> Batches(IEnumerable<SyncStep> steps)
    {
        var (batch, rows) = (new List<SyncStep>(), 0);
        foreach (var step in steps)
        {
            if (batch is [var first, ..] && (rows >= BatchRows || first.Action != step.Action
                || first.Address.Domain.Id != step.Address.Domain.Id
                || first.User?.Address.Domain.Id != step.User?.Address.Domain.Id))
            {
                yield return batch;
                (batch, rows) = ([], 0);
            }

            batch.Add(step);
            rows += 1 + step.Targets.Length + step.References.Length + (step.Group?.Members?.Count ?? 0);
        }

        if (batch.Count > 0)
        {
            yield return batch;
        }
    }

    public async Task<TenantContents> ReadAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        var domains = await ListAsync(
            "SELECT id, name FROM domain WHERE tenant = $1 ORDER BY id",
            row => new DomainRecord(new DomainId(row.Number(0)), tenant, row.Text(1)), tenant.Value)
            .ConfigureAwait(false);
        var (users, aliases) = (new List<StoredUser>(), new List<StoredAlias>());
        foreach (var domain in domains)
        {
            for (string? after = ""; after is not null;)
            {
                var page = await ListAsync(
                    ListUsers,
                    row => new StoredUser(
                        row.Number(0), new(domain, row.Text(1)), row.IsNull(2) ? null : row.Text(2),
                        row.Number(3) != 0, SuspensionStore.Read(row, 2).HasFlag(Party.Directory), row.Number(5) != 0,
                        row.TextOrNull(6), row.Number(7) != 0)
                    {
                        IsSuspendedByOthers = (SuspensionStore.Read(row, 2) & ~Party.Directory) != 0,
                    },
                    domain.Id.Value, after, PageRows).ConfigureAwait(false);
                users.AddRange(page);
                after = page.Length < PageRows ? null : page[^1].Address.Name;
            }

            for (string? after = ""; after is not null;)
            {
                var rows = await ListAsync(
                    ListAliases,
                    row => (
                        Alias: new StoredAlias(
                            new(domain, row.Text(0)), [], row.Number(1) != 0, row.Number(3) != 0,
                            row.IsNull(4) ? null : row.Text(4)),
                        Target: row.IsNull(2) ? null : row.Text(2)),
                    domain.Id.Value, after, BatchRows).ConfigureAwait(false);
                aliases.AddRange(rows.GroupBy(static row => row.Alias, static row => row.Target)
                    .Select(static alias => alias.Key with { Targets = [.. alias.OfType<string>()] }));
                after = rows.IsEmpty ? null : aliases[^1].Address.Name;
            }
        }

        return new(
            domains, users, aliases,
            await engine.ReadAsync(session => session.UsersLeftAsync(tenant), cancellationToken).ConfigureAwait(false))
        {
            FormerNames = await engine.ReadAsync(session => FormerNames.ListAsync(session, tenant), cancellationToken)
                .ConfigureAwait(false),
            Groups = await SyncedGroups.ReadAsync(engine, tenant, cancellationToken).ConfigureAwait(false),
        };

        ValueTask<ImmutableArray<T>> ListAsync<T>(string sql, Func<ISqlRow, T> read, params object[] values) =>
            engine.ReadAsync(session => session.ListAsync(sql, read, values), cancellationToken);
    }

    /// <param name="batch">One of <see cref="Batches"/>.</param>
    /// <param name="written">Gets the steps that were written, before the commit.</param>
    /// <returns>The steps that were written, or null if the claim has ended.</returns>
    public Task<List<SyncStep>?> WriteAsync(
        SyncClaim claim, List<SyncStep> batch, Action<List<SyncStep>> written, CancellationToken cancellationToken)
    {
        var (tenant, domain) = (claim.Directory.Tenant, batch[0].Address.Domain);
        return engine.ChangeAsync<List<SyncStep>?>(
            DirectoryScope.Of(domain).Adding(batch[0].Action == SyncAction.Add ? batch.Count : 0),
            async session =>
            {
                if (await session.NumberAsync("SELECT claim FROM tenant_directory WHERE tenant = $1", tenant.Value)
                    .ConfigureAwait(false) != claim.Token)
                {
                    return null;
                }

                var current = await session.FindDomainAsync(domain.Name).ConfigureAwait(false);
                var done = current?.Id == domain.Id && current.Tenant == tenant
                    ? await WriteAsync(session, domain, batch).ConfigureAwait(false) : [];
                if (done is [{ Action: SyncAction.Suspend }, ..])
                {
                    _ = await IdentitySql.VoidLeaversAsync(
                        session, [.. done.Select(static step => step.User!.Id)], time.GetUtcNow())
                        .ConfigureAwait(false);
                }

                written(done);
                return done;
            },
            static done => ChangeNotice.OfEach(done ?? [], static step => step.ToNotice()),
            cancellationToken);
    }

    /// <summary>Finds the references to what these steps rename, remove, convert or empty.</summary>
    public async Task<ReferenceReport> FindReferencesAsync(
        TenantContents tenant, IReadOnlyList<SyncStep> steps, CancellationToken cancellationToken)
    {
        var removed = steps.Where(static step => step.Action == SyncAction.RemoveAlias)
            .Select(static step => step.Address)
            .Except(steps.Where(static step => step.Action != SyncAction.RemoveAlias).Select(static one => one.Address))
            .Except(tenant.Users.Select(static user => user.Address))
            .GroupBy(static address => address.Domain, static address => address.LocalPart)
            .Select(static names => AddressChange.Remove(names.Key, names) with { IsBySync = true });
        var renamed = steps.Where(static step => step.Action == SyncAction.Rename)
            .GroupBy(static step => (From: step.User!.Address.Domain, To: step.Address.Domain, step.Targets.IsEmpty))
            .Select(static same => ChangeOf(same.Key.From, same.Key.To, same) with { KeepsAlias = !same.Key.IsEmpty });
        var report = new ReferenceReport(isForHost: false) { SkipsQueue = true };
        var references = new ReferenceStore(engine, rules);
        foreach (var change in renamed.Concat(removed))
        {
            _ = await references.FindAsync(change, report, cancellationToken).ConfigureAwait(false);
        }

        foreach (var change in ConversionsOf(steps))
        {
            await references.FindAsync(change, report, cancellationToken).ConfigureAwait(false);
        }

        // The addresses of these groups have steps of their own.
        foreach (var groups in steps
            .Where(static step => step is { Action: SyncAction.RemoveGroup } or { Group: { Stored: { }, Members: [] } })
            .GroupBy(static step => step.Action, static step => step.Group!.Stored!.Id))
        {
            var change = groups.Key == SyncAction.RemoveGroup ? GroupEvent.Removed : GroupEvent.Emptied;
            await references.FindAsync([.. groups], change, report, cancellationToken).ConfigureAwait(false);
        }

        return report;
    }

    /// <summary>
    /// Gives the steps of a mass rename the holders that <see cref="FindReferencesAsync"/> has found, because a search
    /// of the tenant in each batch would be quadratic. A few renames search again in their own transaction.
    /// </summary>
    public static IEnumerable<SyncStep> WithHolders(IReadOnlyList<SyncStep> steps, ReferenceReport report)
    {
        const int FewRenames = 20;
        var holders = report.Mentions.ToLookup(static one => (one.Domain, one.Name), static one => one.Holder);
        return steps.Count(static step => step.Action == SyncAction.Rename) <= FewRenames ? steps
            : steps.Select(step => step is { Action: SyncAction.Rename, User.Address: var old }
                ? step with { Holders = [.. holders[(old.Domain.Id.Value, old.Name)]] } : step);
    }

    private static AddressChange ChangeOf(DomainRecord from, DomainRecord to, IEnumerable<SyncStep> renames) =>
        AddressChange.Rename(from, to.Name, keepsAlias: false) with
        {
            LocalParts =
                renames.ToDictionary(static one => one.User!.Address.Name, static one => one.Address.LocalPart),
            IsBySync = true,
            Holders = renames.Any(static one => one.Holders is null) ? null
                : [.. renames.SelectMany(static one => one.Holders!).Distinct()],
        };

    private static IEnumerable<KindChange> ConversionsOf(IEnumerable<SyncStep> steps) => steps
        .Where(static step => step.Action == SyncAction.SetLogin && step.HasNoLogin != step.User!.IsShared)
        .GroupBy(static step => (step.User!.Address.Domain, step.HasNoLogin), static step => step.User!)
        .Select(static users => new KindChange(
            users.Key.Domain, users.ToDictionary(static user => user.Id, static user => user.Address.LocalPart),
            users.Key.HasNoLogin, IsBySync: true));

    private static string[] NamesOf(IEnumerable<SyncStep> steps) => [.. steps.Select(static step => step.Address.Name)];

    private static async ValueTask<HashSet<string>> RemoveAliasesAsync(
        ISqlSession session, DomainRecord domain, string[] names)
    {
        string[] removed =
        [
            .. await session.ListAsync(
                "DELETE FROM alias WHERE domain = $1 AND folded = ANY ($2) AND from_directory = 1 RETURNING folded",
                static row => row.Text(0), domain.Id.Value, names).ConfigureAwait(false),
        ];
        _ = await session.RunAsync(
            "DELETE FROM alias_target WHERE domain = $1 AND folded = ANY ($2)", domain.Id.Value, removed)
            .ConfigureAwait(false);
        return [.. removed];
    }

    private static async ValueTask<List<SyncStep>> SetAliasesAsync(
        ISqlSession session, DomainRecord domain, List<SyncStep> batch)
    {
        _ = await RemoveAliasesAsync(session, domain, NamesOf(batch)).ConfigureAwait(false);
        var taken = await session.TakenNamesAsync(domain.Id, NamesOf(batch)).ConfigureAwait(false);
        var done = batch.FindAll(step => !taken.Contains(step.Address.Name));
        await InsertAliasesAsync(session, domain, done).ConfigureAwait(false);
        return done;
    }

    /// <summary>Skips a user who has been renamed meanwhile, or who has been given local forwarding.</summary>
    private static async ValueTask<List<SyncStep>> ForwardAsync(
        ISqlSession session, DomainRecord domain, List<SyncStep> batch)
    {
        var free = (await session.ListAsync(
            "SELECT a.id, a.folded FROM account a WHERE a.domain = $1 AND a.folded = ANY ($2) AND NOT EXISTS "
            + "(SELECT 1 FROM alias l WHERE l.domain = $1 AND l.folded = a.folded AND l.from_directory = 0)",
            static row => (row.Number(0), row.Text(1)), domain.Id.Value, NamesOf(batch)).ConfigureAwait(false))
            .ToHashSet();
        var done = batch.FindAll(step => free.Contains((step.User!.Id, step.Address.Name)));
        _ = await RemoveAliasesAsync(session, domain, NamesOf(done)).ConfigureAwait(false);
        await InsertAliasesAsync(session, domain, done).ConfigureAwait(false);
        return done;
    }

    private static async ValueTask InsertAliasesAsync(ISqlSession session, DomainRecord domain, List<SyncStep> steps)
    {
        await session.InsertAliasesAsync(domain.Id, steps.Select(static step => (step.Address.LocalPart, step.Targets)))
            .ConfigureAwait(false);
        foreach (var kind in steps.GroupBy(static step => step.IsGroup))
        {
            _ = await session.RunAsync(
                "UPDATE alias SET from_directory = 1, from_group = $3 WHERE domain = $1 AND folded = ANY ($2)",
                domain.Id.Value, NamesOf(kind), kind.Key ? 1L : 0L).ConfigureAwait(false);
        }

        await SyncedGroups.LinkAsync(session, domain.Tenant, steps).ConfigureAwait(false);
    }

    /// <summary>The steps list the targets to change. A search for them would make a mass rename quadratic.</summary>
    private async ValueTask<List<SyncStep>> RenameAsync(
        ISqlSession session, DomainRecord domain, List<SyncStep> batch)
    {
        var (before, done) = (batch[0].User!.Address.Domain, new List<SyncStep>());
        foreach (var steps in IndependentRuns(batch))
        {
            done.AddRange(await SetAddressesAsync(session, before, domain, steps).ConfigureAwait(false));
        }

        await ReferenceStore.FollowAsync(session, ChangeOf(before, domain, done), rules).ConfigureAwait(false);
        List<SyncStep> kept =
        [
            .. done.Where(static step => !step.Targets.IsEmpty)
                .Select(static step => step with { Address = step.User!.Address }),
        ];
        _ = await SetAliasesAsync(session, before, kept).ConfigureAwait(false);
        return done;
    }

    /// <summary>Starts a new run at each rename that names an address which the run so far has changed.</summary>
    private static List<List<SyncStep>> IndependentRuns(List<SyncStep> batch)
    {
        List<List<SyncStep>> runs = [[]];
        HashSet<string> changed = [];
        foreach (var step in batch)
        {
            string[] names = [step.User!.Address.Name, step.Address.Name];
            if (changed.Overlaps(names.Concat(step.References.Select(static one => one.Alias.Name))))
            {
                runs.Add([]);
                changed.Clear();
            }

            runs[^1].Add(step);
            changed.UnionWith(names);
        }

        return runs;
    }

    private static async ValueTask<List<SyncStep>> SetAddressesAsync(
        ISqlSession session, DomainRecord before, DomainRecord domain, List<SyncStep> steps)
    {
        var present = (await session.ListAsync(
            "SELECT id, tenant, domain, folded FROM account WHERE id = ANY ($1)",
            static row => (row.Number(0), row.Number(1), row.Number(2), row.Text(3)),
            steps.Select(static step => step.User!.Id).ToArray()).ConfigureAwait(false)).ToHashSet();
        var done = steps.FindAll(
            step => present.Contains((step.User!.Id, domain.Tenant.Value, before.Id.Value, step.User.Address.Name)));
        _ = await RemoveAliasesAsync(session, domain, NamesOf(done)).ConfigureAwait(false);
        var taken = await session.TakenNamesAsync(domain.Id, NamesOf(done)).ConfigureAwait(false);
        _ = done.RemoveAll(step => taken.Contains(step.Address.Name));
        List<object?[]> targets = [];
        foreach (var step in done)
        {
            foreach (var (alias, position, target) in step.References)
            {
                var tag = target[step.User!.Address.LocalPart.Length..target.LastIndexOf('@')];
                var renamed = $"{step.Address.LocalPart}{tag}@{domain.Name}";
                targets.Add([alias.Domain.Id.Value, alias.Name, position, target, renamed]);
                DirectorySession.Announce(session, ChangeNotice.OfAddress(alias.ToString()));
            }
        }

        _ = await session.RunEachAsync(Retarget, targets).ConfigureAwait(false);
        await RenameStore.SetAddressesAsync(
            session, before.Id, domain.Id,
            done.Select(static step => (step.User!.Id, step.User.Address.LocalPart, step.Address.LocalPart)))
            .ConfigureAwait(false);
        var readdressed = done.Where(static step => step.Address != step.User!.Address)
            .ToDictionary(static step => step.Address.Name, static step => step.User!.Id);
        await InheritedTerms.ApplyAsync(session, domain, readdressed, Party.Directory).ConfigureAwait(false);
        return done;
    }

    private static async ValueTask<List<SyncStep>> ChangeUsersAsync(
        ISqlSession session, long domain, List<SyncStep> batch)
    {
        var changed = await (batch[0].Action switch
        {
            SyncAction.Link => RunAsync(
                Link, static step => [step.Key, step.Address.Name, step.DisplayName, Folded.Person(step.DisplayName)]),
            SyncAction.SetName => RunAsync(SetName, static step => [step.DisplayName, Folded.Person(step.DisplayName)]),
            SyncAction.SetLogin => RunAsync(SetLogin, static step => [step.HasNoLogin ? 1L : 0L]),
            var action => SuspendAsync(action == SyncAction.Suspend),
        }).ConfigureAwait(false);
        List<SyncStep> done = [.. batch.Where((_, index) => changed[index] > 0)];
        foreach (var change in ConversionsOf(done))
        {
            await ReferenceStore.FollowAsync(session, change).ConfigureAwait(false);
        }

        return done;

        async Task<List<int>> SuspendAsync(bool isSuspended)
        {
            long[] ids = [.. batch.Select(static step => step.User!.Id)];
            var changes = await SuspensionStore.ChangeAsync(
                session, old => Suspensions.Set(old, Party.Directory, isSuspended), "id = ANY ($1) AND domain = $2",
                ids, domain).ConfigureAwait(false);
            return [.. ids.Select(id => changes.GetValueOrDefault(id) is { IsChange: true } ? 1 : 0)];
        }

        Task<List<int>> RunAsync(string sql, Func<SyncStep, object?[]> more) =>
            session.RunEachAsync(sql, batch.Select(step => (object?[])[step.User!.Id, domain, .. more(step)])).AsTask();
    }

    private async ValueTask<List<SyncStep>> WriteAsync(ISqlSession session, DomainRecord domain, List<SyncStep> batch)
    {
        switch (batch[0].Action)
        {
            case SyncAction.Add:
                return await AddUsersAsync(session, domain, batch).ConfigureAwait(false);
            case SyncAction.Rename:
                return await RenameAsync(session, domain, batch).ConfigureAwait(false);
            case SyncAction.SetAlias:
                return await SetAliasesAsync(session, domain, batch).ConfigureAwait(false);
            case SyncAction.Forward:
                return await ForwardAsync(session, domain, batch).ConfigureAwait(false);
            case SyncAction.RemoveAlias:
                var removed = await RemoveAliasesAsync(session, domain, NamesOf(batch)).ConfigureAwait(false);
                return batch.FindAll(step => removed.Contains(step.Address.Name));
            case var _ when batch[0].Group is null:
                return await ChangeUsersAsync(session, domain.Id.Value, batch).ConfigureAwait(false);
        }

        var done = new List<SyncStep>();
        foreach (var step in batch)
        {
            var writing = step.Action == SyncAction.SetGroup
                ? SyncedGroups.SetAsync(session, domain.Tenant, step.Group!)
                : SyncedGroups.RemoveAsync(session, step.Group!.Stored!);
            if (await writing.ConfigureAwait(false))
            {
                done.Add(step);
            }
        }

        return done;
    }

    private async ValueTask<List<SyncStep>> AddUsersAsync(
        ISqlSession session, DomainRecord domain, List<SyncStep> batch)
    {
        var left = await session.UsersLeftAsync(domain.Tenant).ConfigureAwait(false);
        var taken = await session.TakenNamesAsync(domain.Id, NamesOf(batch)).ConfigureAwait(false);
        List<SyncStep> done =
            [.. batch.Where(step => !taken.Contains(step.Address.Name)).Take((int)Math.Clamp(left, 0, BatchRows))];
        await session.InsertAccountsAsync(
            domain,
            done.Select(static step => new NewAccount(
                step.Address.LocalPart, SuspendedBy: step.IsDisabled ? Party.Directory : Party.None,
                DirectoryKey: step.Key,
                DisplayName: step.DisplayName)),
            Party.Directory, time.GetUtcNow()).ConfigureAwait(false);
        await InsertAliasesAsync(session, domain, done.FindAll(static step => !step.Targets.IsEmpty))
            .ConfigureAwait(false);
        if (NamesOf(done.Where(static step => step.HasNoLogin)) is [_, ..] shared)
        {
            _ = await session.RunAsync(
                "UPDATE account SET directory_no_login = 1, is_shared = 1 WHERE domain = $1 AND folded = ANY ($2)",
                domain.Id.Value, shared).ConfigureAwait(false);
        }

        return done;
    }
}
