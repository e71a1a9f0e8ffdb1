using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Terms;
using static System.FormattableString;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <summary>
/// Decides which of an export's missing values an import may add. A value can be missing because somebody has removed
/// it since the export. So rights come only into domains that were unused when the import began, and each only once.
/// </summary>
internal sealed class ImportGate(ISqlSession session, ImportLedger ledger, ImportedExport export)
{
    public const string Withdrawn = "it may have been withdrawn since the export, so set it again or use --with-rights";

    // These items describe the import as a whole.
    private const string Begun = "begun";
    private const string InUse = "in use";
    private const string SettingsBegun = "settings begun";

    /// <summary>The owner in the ledger of the groups that any export has added.</summary>
    private const string AllExports = "groups";

    /// <summary>The groups that were found to be the export's own, by their folded names.</summary>
    private readonly HashSet<string> _ownGroups = [];

    public ImportLedger Ledger => ledger;

    private SettingsOwner Tenant => new(OwnerKind.Tenant, ledger.Tenant, "");

    /// <summary>Selects users who show that a tenant or a domain is in use. A moving user works elsewhere.</summary>
    private string Users => "SELECT a.id FROM account a WHERE lower(a.local_part) <> 'postmaster' AND "
        + (!export.IsMove ? "" : "a.removed IS NULL AND NOT "
            + $"{MailboxRuleSql.Allows(MailboxAction.Overwrite, "a.id")} AND ");

    /// <summary>Finds out whether the domains are in use, before users are added. Unused ones count as new.</summary>
    /// <param name="domains">The record is null if the domain does not exist.</param>
    /// <param name="hasUsers">If the export has only postmasters, a lack of users here proves nothing.</param>
    public async ValueTask BeginAsync(IEnumerable<(string Name, DomainRecord? Record)> domains, bool hasUsers)
    {
        ledger.Add(KeyOf(Tenant), Begun);
        if (ledger.Tenant == SettingsOwner.Absent || await IsInUseAsync().ConfigureAwait(false))
        {
            return;
        }

        List<DomainRecord> unused = [];
        foreach (var (name, record) in domains)
        {
            if (record is not null && await IsNewAsync(SettingsOwner.Of(record)).ConfigureAwait(false))
            {
                continue;
            }

            if ((record is not null && !hasUsers) || await WasUsedAsync(name, record).ConfigureAwait(false))
            {
                ledger.Add(KeyOf(Tenant), InUse);
                return;
            }

            unused.AddRange(record is null ? [] : [record]);
        }

        foreach (var domain in unused)
        {
            await MarkNewAsync(domain, null).ConfigureAwait(false);
        }

        if (await session.NumberAsync($"{Users}a.tenant IN ($1, 0 - $1) LIMIT 1", ledger.Tenant)
            .ConfigureAwait(false) is null)
        {
            MarkNew(Tenant);
        }
    }

    /// <summary>Records that the import has added these users, and the tenant if it was absent.</summary>
    /// <param name="users">The folded local parts, or null for the domain itself with all its users.</param>
    public async ValueTask MarkNewAsync(DomainRecord domain, string[]? users)
    {
        if (ledger.Tenant == SettingsOwner.Absent)
        {
            ledger.Tenant = domain.Tenant.Value;
            MarkNew(Tenant);
        }

        var added = await session.ListAsync(
            "SELECT id, folded FROM account WHERE domain = $1" + (users is null ? "" : " AND folded = ANY ($2)"),
            row => new SettingsOwner(OwnerKind.User, row.Number(0), $"{row.Text(1)}@{domain.Name}"),
            users is null ? [domain.Id.Value] : [domain.Id.Value, users]).ConfigureAwait(false);
        foreach (var owner in users is null ? added.Add(SettingsOwner.Of(domain)) : added)
        {
            MarkNew(owner);
        }
    }

    public async ValueTask BeginSettingsAsync()
    {
        if (!await IsInUseAsync().ConfigureAwait(false))
        {
            ledger.Add(KeyOf(Tenant), SettingsBegun);
        }
    }

    /// <summary>Decides for what precedes the settings and is not recorded one by one, such as scripts.</summary>
    public async ValueTask<bool> WithholdsRightsAsync() =>
        !await AllowsRightAsync(Tenant, SettingsBegun).ConfigureAwait(false);

    /// <summary>Returns whether the import may give a right, and records that it has.</summary>
    public async ValueTask<bool> TakeRightAsync(SettingsOwner owner, string right)
    {
        var isAllowed = await AllowsRightAsync(owner, right).ConfigureAwait(false);
        if (isAllowed)
        {
            ledger.Add(KeyOf(owner), right);
        }

        return isAllowed;
    }

    /// <summary>Returns why a valid row may not be added, or null.</summary>
    public async ValueTask<string?> FindObstacleAsync(
        SettingsOwner owner, CopiedTable copied, SavedRow row, bool hasOtherDomains)
    {
        var (table, item) = (copied.Table, ItemOf(owner, copied, row));
        if (table.Import == ImportScope.AnyOwner || table.Restricts?.Invoke(row) == true)
        {
            return null;
        }

        var isDue = (table.Import == ImportScope.Group || await IsNewAsync(owner).ConfigureAwait(false))
            && (IsRight(table) ? await AllowsRightAsync(owner, item).ConfigureAwait(false)
                : !await ledger.HasAsync(KeyOf(owner), item).ConfigureAwait(false));
        return !isDue && table.Import == ImportScope.MailboxKind && export != ImportedExport.Unnamed
            ? "the account exists, so use \"shared-mailbox convert\" or \"shared-mailbox set\", and repeat the import"
            : !isDue && !export.WithRights ? Withdrawn
            : hasOtherDomains && !export.WithRights && table.CoversTenant?.Invoke(row) == true
                ? "it would include the users of the tenant's other domains, so set it again or use --with-rights"
            : await FindClashAsync(table.GroupOf?.Invoke(row), hasOtherDomains).ConfigureAwait(false);
    }

    /// <summary>Records a row that is there already. Returns a problem if it is another group of that name.</summary>
    public async ValueTask<string?> RecordPresentAsync(
        SettingsOwner owner, CopiedTable copied, SavedRow row, bool hasOtherDomains)
    {
        if (copied.Table.Import == ImportScope.Group)
        {
            return await IsInUseAsync().ConfigureAwait(false) || copied.FindInvalid(row) is not null ? null
                : await FindClashAsync(copied.Table.GroupOf!(row), hasOtherDomains).ConfigureAwait(false);
        }

        await RecordAddedAsync(owner, copied, row).ConfigureAwait(false);
        return null;
    }

    public async ValueTask RecordAddedAsync(SettingsOwner owner, CopiedTable copied, SavedRow row)
    {
        var scope = copied.Table.Import;
        if (scope == ImportScope.Group
            && await FindGroupAsync(copied.Table.GroupOf!(row)!).ConfigureAwait(false) is { } group)
        {
            ledger.Add(KeyOf(Tenant), group);
            ledger.Add(AllExports, group);
        }

        if (scope == ImportScope.Group
            || (scope != ImportScope.AnyOwner && await IsNewAsync(owner).ConfigureAwait(false)))
        {
            ledger.Add(KeyOf(owner), ItemOf(owner, copied, row));
        }
    }

    private static bool IsRight(DeclaredTable table) => table.Import is ImportScope.Right or ImportScope.Group;

    /// <summary>A user who is removed and imported again gets the settings again, but not the rights.</summary>
    private static string ItemOf(SettingsOwner owner, CopiedTable copied, SavedRow row) =>
        Invariant($"{(IsRight(copied.Table) ? 0 : owner.Id)} {copied.Feature} {copied.Table.Name} {copied.KeyOf(row)}");

    private string KeyOf(SettingsOwner owner) => $"{export.Id}\n" + owner.Kind switch
    {
        OwnerKind.Tenant => "",
        OwnerKind.Domain => DomainName.FoldAddress($"@{owner.Name}"),
        _ => DomainName.FoldAddress(owner.Name),
    };

    private void MarkNew(SettingsOwner owner) => ledger.Add(KeyOf(owner), Invariant($"new {owner.Id}"));

    private ValueTask<bool> IsNewAsync(SettingsOwner owner) =>
        owner.Id == SettingsOwner.Absent ? new(true) : ledger.HasAsync(KeyOf(owner), Invariant($"new {owner.Id}"));

    private async ValueTask<bool> IsInUseAsync() => !await ledger.HasAsync(KeyOf(Tenant), Begun).ConfigureAwait(false)
        || await ledger.HasAsync(KeyOf(Tenant), InUse).ConfigureAwait(false);

    private async ValueTask<bool> AllowsRightAsync(SettingsOwner owner, string item) => export.WithRights
        || !(await IsInUseAsync().ConfigureAwait(false)
            || await ledger.HasAsync(KeyOf(owner), item).ConfigureAwait(false));

    /// <summary>A domain that the tenant has removed or renamed was in use too.</summary>
    private async ValueTask<bool> WasUsedAsync(string name, DomainRecord? domain) => await session.NumberAsync(
        $"{Users}a.domain = $2 UNION ALL {Users}a.tenant = 0 - $1 AND a.removed_from IN ($3, $4) "
        + "UNION ALL SELECT d.id FROM domain d CROSS JOIN former_name f WHERE d.tenant = $1 AND f.domain = d.id "
        + "AND f.name IN ($3, $4) LIMIT 1",
        ledger.Tenant, domain?.Id.Value ?? 0, Folded.Domain(name), ImportPlan.OtherForm(name))
        .ConfigureAwait(false) is not null;

    /// <summary>Returns the item for the tenant's group of that name, or null if there is no such group.</summary>
    private ValueTask<string?> FindGroupAsync(string folded) => session.FindAsync(
        "SELECT id FROM user_group WHERE tenant = $1 AND folded = $2",
        static row => Invariant($"group {row.Number(0)}"), ledger.Tenant, folded);

    /// <summary>
    /// A name stands for a present group only if this export has added it. In a tenant with only the export's domains,
    /// the operator may state that the groups are the same, and a move may continue with a newer export.
    /// </summary>
    private async ValueTask<string?> FindClashAsync(string? folded, bool hasOtherDomains)
    {
        if (folded is null || _ownGroups.Contains(folded) || (export.WithRights && !hasOtherDomains)
            || await FindGroupAsync(folded).ConfigureAwait(false) is not { } group)
        {
            return null;
        }

        if (await ledger.HasAsync(KeyOf(Tenant), group).ConfigureAwait(false)
            || (export.IsMove && !hasOtherDomains && await ledger.HasAsync(AllExports, group).ConfigureAwait(false)))
        {
            _ = _ownGroups.Add(folded);
            return null;
        }

        return "the tenant has another group of that name, so rename that group and repeat the import";
    }
}
