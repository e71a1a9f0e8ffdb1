using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Migration.Settings;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Migration;

/// <summary>Imports users and aliases in one directory transaction: all of them, or none.</summary>
internal static class UserImport
{
    private const string ListUsers =
        $"SELECT folded, CAST(({PasswordStore.HasNoPassword} AND is_shared = 0) AS integer) FROM account "
        + "WHERE domain = $1 AND folded = ANY ($2)";

    private const string SetPostmaster =
        "UPDATE account SET salt = $1, iterations = $2, stored_key = $3, server_key = $4, foreign_hash = $5, "
        + "own_storage_octets = coalesce(own_storage_octets, $6), "
        + "credential_version = credential_version + 1, must_change_password = $12, "
        + "display_name = coalesce($10, display_name), folded_name = coalesce($11, folded_name), "
        + "storage_octets = coalesce(storage_octets, $9) WHERE domain = $7 AND folded = $8";

    private const string SetLanguageAndPlan = """
        UPDATE account SET language = coalesce(nullif($3, ''), language), plan = coalesce(nullif($4, ''), plan)
        WHERE domain = (SELECT id FROM domain WHERE folded = $1) AND folded = $2
        """;

    // A postmaster without a password counts as new, but may already work here.
    private const string AddMoves = """
        INSERT INTO user_move (mailbox, state)
        SELECT id, $3 FROM account WHERE domain = (SELECT id FROM domain WHERE folded = $1) AND folded = ANY ($2)
            AND NOT EXISTS (SELECT 1 FROM last_login l WHERE l.account = account.id)
        ON CONFLICT DO NOTHING
        """;

    private const string AddRecovery = """
        INSERT INTO recovery_address (owner, address, holder)
        SELECT a.id, $3, coalesce((SELECT coalesce(h.permanent_id, h.id) FROM account h
            WHERE h.domain = (SELECT id FROM domain WHERE folded = $4) AND h.folded = $5
                AND h.tenant + 0 = a.tenant), $6)
        FROM account a WHERE a.domain = (SELECT id FROM domain WHERE folded = $1) AND a.folded = $2
        ON CONFLICT DO NOTHING
        """;

    /// <summary>Returns the domains in the order of their first lines.</summary>
    public static string[] DomainsOf(DirectoryImport import) =>
    [
        .. import.Users.Select(static user => (user.Line, user.Domain))
            .Concat(import.Aliases.Select(static alias => (alias.Line, alias.Domain)))
            .DistinctBy(static one => one.Domain).OrderBy(static one => one.Line).Select(static one => one.Domain),
    ];

    public static ChangeNotice NoticeOf(DirectoryImport import)
    {
        var hasLimits = import.Users.Any(static user => user.StorageOctets is not null || user.Plan is not null);
        var topics = hasLimits ? Topics.Directory | Topics.Limits : Topics.Directory;
        var addresses = import.Users.Select(static user => $"{user.LocalPart}@{user.Domain}")
            .Concat(import.Aliases.Select(static alias => $"{alias.LocalPart}@{alias.Domain}"));
        return ChangeNotice.OfEach(addresses, address => ChangeNotice.OfAddress(address, topics));
    }

    /// <summary>An import that names no tenant may add one with the name of its first domain.</summary>
    public static DirectoryScope ScopeOf(DirectoryImport import)
    {
        var domains = DomainsOf(import);
        var scope = import.ConfinedTo is { } own ? DirectoryScope.Of(own) : new()
        {
            DomainNames = domains,
            TenantNames = [import.Tenant ?? domains.FirstOrDefault(""), .. import.Owners?.Values.AsEnumerable() ?? []],
        };
        return import.IsDryRun ? scope : scope.Adding(import.Users.Length);
    }

    public static async ValueTask<ImportResult> RunAsync(
        ISqlSession session, DirectoryImport import, DateTimeOffset now)
    {
        var plan = new ImportPlan(import);
        foreach (var domain in plan.Domains)
        {
            await ReadExistingAsync(session, domain).ConfigureAwait(false);
        }

        // A domain of another tenant gets the same error as one that does not exist (invariant I9).
        if (import.ConfinedTo is { } own
            && plan.Domains.Where(domain => domain.Record?.Tenant != own).ToArray() is [_, ..] foreign)
        {
            return new ImportResult(0, 0, 0, 0, [.. foreign.Select(static domain => new ImportFault(
                domain.Line, $"{domain.Name} is not one of your active domains; add and verify it first"))]);
        }

        if (await FindTerminatedAsync(session, plan).ConfigureAwait(false) is { } fault)
        {
            return new ImportResult(0, 0, 0, 0, [fault]);
        }

        if (await HoldPlansAsync(session, [.. import.Users.Where(user => !plan.Skips(user))]).ConfigureAwait(false)
            is [_, ..] unknown)
        {
            return new ImportResult(0, 0, 0, 0, unknown);
        }

        foreach (var tenant in plan.Domains.Select(domain => Folded.Tenant(plan.TenantOf(domain))).Distinct())
        {
            plan.UsersLeft[tenant] = await session.NumberAsync(TenantSql.UsersLeftOfName, tenant)
                .ConfigureAwait(false) ?? long.MaxValue;
        }

        foreach (var tenant in plan.Domains.Where(static domain => domain.Record is null)
            .Select(domain => Folded.Tenant(plan.TenantOf(domain))).Distinct())
        {
            plan.DomainsLeft[tenant] = await session.NumberAsync(PlanSql.DomainsLeft + "t.folded = $1", tenant)
                .ConfigureAwait(false) ?? int.MaxValue;
        }

        if (import.Export is { } export && plan.Domains.Count > 0)
        {
            var owner = await session.NumberAsync(
                "SELECT id FROM tenant WHERE folded = $1", Folded.Tenant(plan.TenantOf(plan.Domains.First())))
                .ConfigureAwait(false);
            var gate = new ImportGate(session, new(session, owner ?? SettingsOwner.Absent, now), export);
            return await RunExportAsync(session, import, plan, gate, now).ConfigureAwait(false);
        }

        var result = plan.Judge();
        if (result.Faults.IsEmpty && !import.IsDryRun)
        {
            foreach (var domain in plan.Domains)
            {
                _ = await WriteAsync(session, import, domain, plan.TenantOf(domain), now).ConfigureAwait(false);
            }

            await WriteSettingsAsync(session, plan).ConfigureAwait(false);
            await WriteMovesAsync(session, plan, import.Move).ConfigureAwait(false);
        }

        return result;
    }

    private static async ValueTask WriteMovesAsync(ISqlSession session, ImportPlan plan, MoveState state)
    {
        if (state == MoveState.None)
        {
            return;
        }

        foreach (var domain in plan.Domains)
        {
            string[] names = [.. domain.NewUsers.Select(static user => Folded.LocalPart(user.LocalPart))];
            var folded = Folded.Domain(domain.Record?.Name ?? domain.Name);
            _ = await session.RunAsync(AddMoves, folded, names, (long)state).ConfigureAwait(false);
        }
    }

    /// <summary>Runs when all users exist, because one may have the recovery address of another.</summary>
    private static async ValueTask WriteSettingsAsync(ISqlSession session, ImportPlan plan)
    {
        List<object?[]> settings = [];
        List<object?[]> addresses = [];
        foreach (var domain in plan.Domains)
        {
            var name = Folded.Domain(domain.Record?.Name ?? domain.Name);
            foreach (var user in domain.NewUsers)
            {
                var folded = Folded.LocalPart(user.LocalPart);
                if (user.Language is not null || (user.Plan is not null && folded == ImportPlan.Postmaster))
                {
                    settings.Add([name, folded, user.Language ?? "", user.Plan ?? ""]);
                }

                if (user.Recovery is { } address && AddressName.TryParse(address, out var holder))
                {
                    addresses.Add([name, folded, address, holder.Domain, holder.LocalPart, user.RecoveryHolder]);
                }
            }
        }

        _ = await session.RunEachAsync(SetLanguageAndPlan, settings).ConfigureAwait(false);
        _ = await session.RunEachAsync(AddRecovery, addresses).ConfigureAwait(false);
    }

    /// <summary>An alias is a right, because its targets get its mail and may send as it.</summary>
    private static async ValueTask<ImportResult> RunExportAsync(
        ISqlSession session, DirectoryImport import, ImportPlan plan, ImportGate gate, DateTimeOffset now)
    {
        await gate.BeginAsync(
            plan.Domains.Select(static domain => (domain.Name, domain.Record)),
            import.Users.Any(static user => Folded.LocalPart(user.LocalPart) != ImportPlan.Postmaster))
            .ConfigureAwait(false);
        var withholds = await gate.WithholdsRightsAsync().ConfigureAwait(false);
        foreach (var domain in plan.Domains.Where(one => withholds && one.Users.ContainsKey(ImportPlan.Postmaster)))
        {
            domain.Users[ImportPlan.Postmaster] = TakenBy.User;
        }

        HashSet<ImportedAlias> refused = [];
        foreach (var alias in import.Aliases)
        {
            SettingsOwner domain = new(OwnerKind.Domain, SettingsOwner.Absent, alias.Domain);
            if (!await gate.TakeRightAsync(domain, $"alias {Folded.LocalPart(alias.LocalPart)}").ConfigureAwait(false))
            {
                _ = refused.Add(alias);
            }
        }

        var result = plan.Judge() with
        {
            WithholdsRights = withholds,
            Withheld = [.. plan.Domains.SelectMany(static domain => domain.NewAliases).Where(refused.Contains)],
        };
        if (result.Faults.IsEmpty && !import.IsDryRun)
        {
            foreach (var domain in plan.Domains)
            {
                _ = domain.NewAliases.RemoveAll(refused.Contains);
                string[] added = [.. domain.NewUsers.Select(static user => Folded.LocalPart(user.LocalPart))];
                await gate.MarkNewAsync(
                    await WriteAsync(session, import, domain, plan.TenantOf(domain), now).ConfigureAwait(false),
                    domain.Record is null ? null : [.. added.Except(domain.Users.Keys)]).ConfigureAwait(false);
            }

            _ = await gate.Ledger.DeleteExpiredAsync().ConfigureAwait(false);
            await gate.Ledger.SaveAsync().ConfigureAwait(false);
        }

        return result with { Aliases = result.Aliases - result.Withheld.Length };
    }

    private static async ValueTask ReadExistingAsync(ISqlSession session, PlannedDomain domain)
    {
        domain.Record = await session.FindDomainAsync(domain.Name).ConfigureAwait(false)
            ?? await session.FindDomainAsync(ImportPlan.OtherForm(domain.Name)).ConfigureAwait(false);
        if (domain.Record is not { } existing)
        {
            return;
        }

        domain.Tenant = (await session.FindTenantAsync(existing.Tenant).ConfigureAwait(false))?.Name;
        foreach (var names in domain.Names.Chunk(DirectoryInserts.BatchRows))
        {
            foreach (var (name, hasNoPassword) in await session.ListAsync(
                ListUsers, static row => (row.Text(0), row.Number(1) != 0), existing.Id.Value, names)
                .ConfigureAwait(false))
            {
                domain.AddExisting(name, hasNoPassword);
            }

            domain.Aliases.UnionWith(await session.ListAsync(
                "SELECT folded FROM alias WHERE domain = $1 AND folded = ANY ($2)", static row => row.Text(0),
                existing.Id.Value, names).ConfigureAwait(false));
        }
    }

    private static async ValueTask<DomainRecord> WriteAsync(
        ISqlSession session, DirectoryImport import, PlannedDomain domain, string tenant, DateTimeOffset now)
    {
        // The domain of an export was in use, and brings its own routing.
        var record = domain.Record
            ?? await session.InsertDomainAsync(tenant, domain.Name, import.AddedBy, now, isNew: import.Export is null)
                .ConfigureAwait(false);

        // Only the postmaster can exist already: it came with the domain and has no password yet.
        var users = domain.NewUsers.ToLookup(user => domain.Users.ContainsKey(Folded.LocalPart(user.LocalPart)));
        foreach (var user in users[true])
        {
            var credentials = await CredentialWriter.OpenAsync(session).ConfigureAwait(false);
            _ = await session.RunAsync(
                SetPostmaster, user.Keys?.Salt.ToArray(), user.Keys?.Iterations, credentials.StoredKey(user.Keys),
                credentials.ServerKey(user.Keys), credentials.ImportedHash(user.ForeignHash),
                QuotaOf(user, Party.Tenant), record.Id.Value,
                ImportPlan.Postmaster, QuotaOf(user, Party.Host), user.DisplayName, Folded.Person(user.DisplayName),
                user.MustChangePassword ? 1 : 0).ConfigureAwait(false);
            _ = await SuspensionStore.ChangeAsync(
                session, old => Suspensions.Set(old, import.SuspensionsBy, user.Suspended),
                "domain = $1 AND folded = $2", record.Id.Value, ImportPlan.Postmaster).ConfigureAwait(false);
            _ = await session.RunAsync(
                "UPDATE account SET imported_login = $3 WHERE domain = $1 AND folded = $2", record.Id.Value,
                ImportPlan.Postmaster, (int)RecordOf(user)).ConfigureAwait(false);
        }

        await session.InsertAccountsAsync(
            record,
            users[false].Select(
                user => new NewAccount(
                    user.LocalPart, user.Keys, user.ForeignHash, user.Suspended ? import.SuspensionsBy : Party.None,
                    QuotaOf(user, Party.Host), OwnStorageOctets: QuotaOf(user, Party.Tenant),
                    DisplayName: user.DisplayName, MustChangePassword: user.MustChangePassword, Plan: user.Plan,
                    Imported: RecordOf(user))),
            import.AddedBy, now).ConfigureAwait(false);
        await session.InsertAliasesAsync(
            record.Id, domain.NewAliases.Select(static alias => (alias.LocalPart, alias.Targets)))
            .ConfigureAwait(false);
        import.OnAdded(domain.Name,
        [
            .. domain.Record is null ? [new("domain", null, record.Name)] : (AuditChange[])[],
            .. domain.NewUsers.Select(user => new AuditChange(
                user.Suspended ? "suspendedUser" : "user", null, $"{user.LocalPart}@{record.Name}")),
            .. domain.NewAliases.Select(alias => new AuditChange("alias", null, $"{alias.LocalPart}@{record.Name}")),
        ]);
        return record;

        ImportedLogin RecordOf(ImportedUser user)
        {
            var suspendedBy = user.Suspended ? import.SuspensionsBy : Party.None;
            return import.IsFromOtherServer ? ImportedLogins.OfNewUser(suspendedBy) : ImportedLogin.Recorded;
        }

        long? QuotaOf(ImportedUser user, Party party) => party == import.QuotasBy ? user.StorageOctets : null;
    }

    /// <summary>Returns a fault for each user whose plan does not exist.</summary>
    private static async ValueTask<ImmutableArray<ImportFault>> HoldPlansAsync(
        ISqlSession session, ImportedUser[] users)
    {
        string[] names = [.. users.Select(static user => SpoolText.Storable(user.Plan)).OfType<string>().Distinct()];
        if (names is [])
        {
            return [];
        }

        var held = (await PlanStore.HoldAllAsync(session, names).ConfigureAwait(false)).ToHashSet();
        return
        [
            .. users.Where(user => user.Plan is not null && !held.Contains(user.Plan))
                .Select(static user => new ImportFault(user.Line, $"there is no plan {user.Plan}")),
        ];
    }

    /// <summary>Users who are imported into a terminated tenant would be erased with it.</summary>
    private static async ValueTask<ImportFault?> FindTerminatedAsync(ISqlSession session, ImportPlan plan)
    {
        foreach (var domain in plan.Domains.DistinctBy(one => (one.Record?.Tenant, plan.TenantOf(one))))
        {
            var state = domain.Record?.TenantLock ?? (HostLock?)await session.NumberAsync(
                $"SELECT {HostLockSql.OfTenant} FROM tenant t WHERE t.folded = $1",
                Folded.Tenant(plan.TenantOf(domain))).ConfigureAwait(false);
            if (state == HostLock.Terminated)
            {
                return new(domain.Line, $"the tenant of {domain.Name} is terminated");
            }
        }

        return null;
    }
}
