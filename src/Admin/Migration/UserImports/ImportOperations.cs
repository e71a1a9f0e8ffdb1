using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.PasswordRules;
using MailCluster.Admin.Access.SealedPasswords;
using MailCluster.Admin.Accounts.Aliases;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Admin.Migration.UserImports;

/// <summary>Adds the users and aliases of another server in one commit.</summary>
internal sealed class ImportOperations(
    CallerDirectory lookup, IPasswordStore store, ITenantStore tenants, AliasTargets aliasTargets,
    ImportTenants importTenants, ImportQuotas quotas, NewPasswords hasher, PasswordRuleOperations rule,
    SealingOperations sealing, ImportSettings settings, DomainRouter router)
{
    /// <summary>A commit of this many rows delays other writes by less than a second.</summary>
    public const int RowsMax = 20_000;

    /// <summary>Hashing a plain password takes a millisecond. The command line sends hashed ones.</summary>
    public const int ClearMax = 1000;

    public async Task<Outcome<ImportView>> ImportAsync(
        Caller caller, NewImport import, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ChangeTenant) ?? ExportFields.Check(import.Export)) is { } denied)
        {
            return denied;
        }

        if (import.StartsMove && caller.Require(Permission.ChangeHost) is { } hostOnly)
        {
            return hostOnly;
        }

        if (!caller.IsHost)
        {
            var own = await lookup.FindScopeAsync(caller, import.Tenant, cancellationToken);
            if (own.IsRefused)
            {
                return own.Refusal;
            }

            import = import with { Tenant = own.Value.Name };
        }

        if (Check(import) is { } invalid)
        {
            return invalid;
        }

        var isNewTenant = await IsNewTenantAsync(import.Tenant, cancellationToken);
        var faults = new List<ImportNote>();
        await rule.CheckAsync(caller, import.Users, faults, cancellationToken);
        var users = await hasher.RunAsync(
            caller, iterations => Users(import.Users, iterations, faults), cancellationToken);
        await sealing.WarnOfStrongHashesAsync(caller, users.Select(static user => user.ForeignHash), cancellationToken);
        var aliases = Aliases(import.Aliases, faults);
        var warnings = new List<ImportNote>();
        users = await settings.CheckAsync(caller, users, warnings, cancellationToken);
        var owners = await importTenants.ResolveAsync(import, faults, warnings, cancellationToken);
        await quotas.CheckAsync(caller, users, faults, cancellationToken);

        var owner = import.Tenant;
        owner ??= await DefaultTenantAsync(caller, users, aliases, cancellationToken);
        string TenantOf(string domain) => owners?.GetValueOrDefault(DomainName.ToAscii(domain)) ?? owner ?? "";

        var added = new Dictionary<string, List<AuditChange>>(StringComparer.OrdinalIgnoreCase);
        using var audit = Audit(caller, users, aliases, TenantOf, added);
        var result = await store.ImportAsync(
            new DirectoryImport(import.Tenant, users, aliases)
            {
                ConfinedTo = caller.Tenant,
                Owners = owners,
                AddedBy = caller.Party,
                QuotasBy = caller.Party,
                SuspensionsBy = import.Export is null ? caller.Party : Party.Unrecorded,
                OnAdded = (domain, changes) => added[TenantOf(domain)].AddRange(changes),
                Export = import.Export is null ? null : new(import.Export, import.WithRights, import.Moving),
                IsFromOtherServer = !import.IsTyped,
                Move = import.StartsMove ? MoveOperations.FirstState : default,
                KeepsExisting = import.KeepsExisting,
                IsDryRun = import.DryRun || faults.Count > 0,
            },
            cancellationToken);
        faults.AddRange(result.Faults.Select(fault => new ImportNote(fault.Line, fault.Reason)));
        if (result.Domains > 0)
        {
            await router.RefreshAsync(users.Select(static user => user.Domain).Distinct(), cancellationToken);
        }

        warnings.AddRange(WarningsOf(result));
        warnings.AddRange(await WarningsAsync(caller, users, aliases, cancellationToken));

        var hasFaults = faults.Count > 0;
        if (import.StartsMove && !hasFaults)
        {
            await WarnOfMissingRelaysAsync(caller, result, cancellationToken);
        }

        var hasCreatedTenant = isNewTenant && result.Domains > 0 && !hasFaults;
        return new ImportView(
            result.Domains, result.Users, result.Aliases, result.Kept, [.. faults.OrderBy(fault => fault.Line)],
            [.. warnings])
        {
            CreatedTenant = hasCreatedTenant ? import.Tenant : null,
            WithoutPassword = import.DryRun || hasFaults ? null : WithoutPassword(result),
            WithholdsRights = result.WithholdsRights,
            KeptUsers = result.Kept == 0 || hasFaults ? null : KeptUsers(import, result),
        };
    }

    private static Refusal? Check(NewImport import)
    {
        if (import.Users.Count + import.Aliases.Count > RowsMax)
        {
            return Refusal.Invalid("The import", $"Send at most {RowsMax} rows at a time.");
        }

        if (import.StartsMove && import.Export is not null)
        {
            return Refusal.Invalid("The import", "Use startsMove only without an export.");
        }

        return import.Tenant is null ? null : TenantOperations.CheckName(import.Tenant);
    }

    private async Task WarnOfMissingRelaysAsync(Caller caller, ImportResult result, CancellationToken cancellationToken)
    {
        foreach (var name in result.Added.Select(static user => user.Domain).Distinct())
        {
            if (await lookup.FindDomainAsync(caller, name, cancellationToken) is { Relay: null })
            {
                caller.Warn(MoveOperations.WarningOfNoRelay(name));
            }
        }
    }

    private static string[]? WithoutPassword(ImportResult result)
    {
        var users = result.Added.Where(static user => user is { Keys: null, ForeignHash: null, Suspended: false })
            .Select(static user => $"{user.LocalPart}@{user.Domain}").ToArray();
        return users is [] ? null : users;
    }

    private static string[] KeptUsers(NewImport import, ImportResult result) =>
    [
        .. import.Users.Select(static user => user.Address).ExceptBy(
            result.Added.Select(static user => DomainName.FoldAddress($"{user.LocalPart}@{user.Domain}")),
            DomainName.FoldAddress),
    ];

    /// <summary>Names what an export does not bring back, and the logins that it does.</summary>
    private static IEnumerable<ImportNote> WarningsOf(ImportResult result)
    {
        foreach (var alias in result.Withheld)
        {
            yield return new ImportNote(
                alias.Line,
                $"not imported: the alias or forwarding {alias.LocalPart}@{alias.Domain} to "
                + $"{NameList.Write(alias.Targets)}: {ImportGate.Withdrawn}");
        }

        if (!result.WithholdsRights)
        {
            yield break;
        }

        foreach (var user in result.Added)
        {
            yield return new ImportNote(
                user.Line,
                $"{user.LocalPart}@{user.Domain} may have been removed since the export. The user is added, and can "
                + "log in if the export has the password");
        }
    }

    /// <summary>Each tenant gets an entry with its own addresses.</summary>
    /// <param name="added">Receives the list of each tenant's webhook events, which the store fills.</param>
    private static AuditScope? Audit(
        Caller caller, ImmutableArray<ImportedUser> users, ImmutableArray<ImportedAlias> aliases,
        Func<string, string> tenantOf, Dictionary<string, List<AuditChange>> added)
    {
        var rowsByTenant = users.Select(static user => (IsUser: true, user.LocalPart, user.Domain))
            .Concat(aliases.Select(static alias => (IsUser: false, alias.LocalPart, alias.Domain)))
            .GroupBy(row => tenantOf(row.Domain), StringComparer.OrdinalIgnoreCase);
        AuditScope? audit = null;
        foreach (var rows in rowsByTenant)
        {
            var tenant = rows.Key;
            AuditEntry entry;
            if (audit is null)
            {
                audit = caller.Audit("user.import", null, tenant);
                entry = audit;
            }
            else
            {
                entry = audit.Add("user.import", null, tenant);
            }

            var names = rows.ToLookup(static row => row.IsUser, static row => $"{row.LocalPart}@{row.Domain}");
            entry.Set("rows", null, rows.Count()).Set("users", null, names[true]).Set("aliases", null, names[false]);
            entry.NewTenant = tenant;
            added[tenant] = [];
            entry.Itemized = added[tenant];
        }

        return audit;
    }

    private static ImmutableArray<ImportedUser> Users(
        IReadOnlyList<ImportedUserRow> rows, int iterations, List<ImportNote> faults)
    {
        var users = ImmutableArray.CreateBuilder<ImportedUser>(rows.Count);
        var clear = 0;
        foreach (var row in rows)
        {
            if (!MailAddressText.TrySplitNew(row.Address, false, out var localPart, out var domain, out var fault))
            {
                faults.Add(new ImportNote(row.Line, $"the address {row.Address}: {fault}"));
                continue;
            }

            var password = row.Password is { Length: > 0 } text ? ForeignPassword.Parse(text, out fault) : null;
            if (fault.Length > 0)
            {
                faults.Add(new ImportNote(row.Line, $"the password of {row.Address}: {fault}"));
                continue;
            }

            if (!LimitText.TryStorage(row.Quota ?? "inherit", out var quota))
            {
                faults.Add(new ImportNote(row.Line, $"the quota of {row.Address} is not a size such as 500M, or none"));
                continue;
            }

            if (password is ForeignPassword.Clear)
            {
                clear++;
            }

            if (clear > ClearMax)
            {
                faults.Add(new ImportNote(row.Line, $"more than {ClearMax} passwords in clear text; send hashes"));
                break;
            }

            var keys = password switch
            {
                ForeignPassword.Clear given => PasswordHasher.Hash(given.Password, iterations),
                ForeignPassword.Keys given => given.Value,
                _ => null,
            };
            var foreignHash = (password as ForeignPassword.Hash)?.Value.Text;
            users.Add(new ImportedUser(row.Line, localPart, domain, keys, foreignHash, row.Suspended)
            {
                StorageOctets = quota,
                DisplayName = PersonName.Clean(row.Name),
                Plan = PlanText.NameOf(row.Plan ?? PlanText.None),
                Language = row.Language,
                Recovery = row.Recovery,
            });
        }

        return users.ToImmutable();
    }

    private static ImmutableArray<ImportedAlias> Aliases(IReadOnlyList<ImportedAliasRow> rows, List<ImportNote> faults)
    {
        var aliases = ImmutableArray.CreateBuilder<ImportedAlias>(rows.Count);
        foreach (var row in rows)
        {
            if (FaultOf(row.Address, row.Targets) is { } fault)
            {
                faults.Add(new ImportNote(row.Line, fault));
            }
            else
            {
                var at = row.Address.LastIndexOf('@');
                aliases.Add(new ImportedAlias(
                    row.Line, row.Address[..at], row.Address[(at + 1)..],
                    [.. row.Targets.Distinct(StringComparer.OrdinalIgnoreCase)]));
            }
        }

        return aliases.ToImmutable();
    }

    /// <summary>Says what is wrong with an imported alias. Returns null if it is valid.</summary>
    public static string? FaultOf(string address, IReadOnlyList<string> targets)
    {
        if (!MailAddressText.TrySplitNew(address, true, out _, out _, out var fault))
        {
            return $"the alias {address}: {fault}";
        }

        if (targets.Count is 0 or > AliasTargets.CountMax)
        {
            return $"the alias {address}: an alias has 1 to {AliasTargets.CountMax} targets";
        }

        foreach (var target in targets)
        {
            if (!MailAddressText.TrySplitNew(target, true, out _, out _, out fault))
            {
                return $"the target {target} of {address}: {fault}";
            }
        }

        return null;
    }

    private async Task<bool> IsNewTenantAsync(string? name, CancellationToken cancellationToken)
    {
        if (name is null)
        {
            return false;
        }

        return await tenants.FindAsync(name, cancellationToken) is null;
    }

    /// <summary>Returns the tenant of the first domain in the file, or the name that the import will give it.</summary>
    private async Task<string?> DefaultTenantAsync(
        Caller caller, ImmutableArray<ImportedUser> users, ImmutableArray<ImportedAlias> aliases,
        CancellationToken cancellationToken)
    {
        var first = users.Select(user => (user.Line, user.Domain))
            .Concat(aliases.Select(alias => (alias.Line, alias.Domain)))
            .OrderBy(row => row.Line).FirstOrDefault().Domain;
        if (first is null)
        {
            return null;
        }

        if (await lookup.FindDomainAsync(caller, first, cancellationToken) is not { } domain)
        {
            return first;
        }

        var scope = await lookup.FindScopeAsync(caller with { Tenant = domain.Tenant }, null, cancellationToken);
        return scope.Value?.Name;
    }

    /// <summary>Finds alias targets that neither exist nor are part of the import.</summary>
    private async Task<List<ImportNote>> WarningsAsync(
        Caller caller, ImmutableArray<ImportedUser> users, ImmutableArray<ImportedAlias> aliases,
        CancellationToken cancellationToken)
    {
        var postmasters = users.Select(user => user.Domain).Concat(aliases.Select(alias => alias.Domain)).Distinct()
            .Select(domain => (LocalPart: AddressName.Postmaster, Domain: domain));
        var coming = users.Select(user => (user.LocalPart, user.Domain))
            .Concat(aliases.Select(alias => (alias.LocalPart, alias.Domain)))
            .Concat(postmasters)
            .Select(name => DomainName.FoldAddress($"{name.LocalPart}@{name.Domain}")).ToHashSet();
        var warnings = new List<ImportNote>();
        foreach (var alias in aliases)
        {
            foreach (var target in alias.Targets)
            {
                var folded = DomainName.FoldAddress(target);
                var isComing = coming.Contains(folded)
                    || coming.Contains(AliasRecord.CatchAll + folded[folded.LastIndexOf('@')..]);
                if (isComing)
                {
                    continue;
                }

                if (await aliasTargets.WarningAsync(caller, target, cancellationToken) is { } warning)
                {
                    warnings.Add(new ImportNote(alias.Line, $"the alias {alias.LocalPart}@{alias.Domain}: {warning}"));
                }
            }
        }

        return warnings;
    }
}
