using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores;

namespace MailCluster.Admin.Migration.UserImports;

/// <summary>Decides which tenant owns each domain of an import whose rows name tenants.</summary>
internal sealed class ImportTenants(IDirectoryStore directory, ITenantStore tenants)
{
    /// <summary>
    /// Returns the tenant of each domain, by its ASCII name. Returns null if the whole import has one tenant, because
    /// the request names it or because no row does.
    /// </summary>
    public async Task<Dictionary<string, string>?> ResolveAsync(
        NewImport import, List<ImportNote> faults, List<ImportNote> warnings, CancellationToken cancellationToken)
    {
        var rows = import.Users.Select(static user => (user.Line, user.Address, user.Tenant))
            .Concat(import.Aliases.Select(static alias => (alias.Line, alias.Address, alias.Tenant)))
            .Where(static row => MailAddressText.TrySplit(row.Address, out _, out _, out _))
            .Select(static row => new Row(row.Line, row.Address[(row.Address.LastIndexOf('@') + 1)..], row.Tenant))
            .OrderBy(static row => row.Line).ToList();
        if (import.Tenant is { } chosen)
        {
            if (rows.Find(row => row.Tenant is not null && !IsSame(row.Tenant, chosen)) is { } other)
            {
                warnings.Add(new(other.Line, $"the tenants in the file are ignored: everything goes to {chosen}"));
            }

            return null;
        }

        if (rows.TrueForAll(static row => row.Tenant is null))
        {
            return null;
        }

        var (owners, seen) = (new Dictionary<string, string>(), new HashSet<string>());
        foreach (var domain in rows.GroupBy(static row => DomainName.ToAscii(row.Domain)))
        {
            var first = domain.FirstOrDefault(static row => row.Tenant is not null) ?? domain.First();
            var tenant = first.Tenant ?? await FindOwnerAsync(first.Domain, cancellationToken);
            if (tenant is null || TenantOperations.CheckName(tenant) is not null)
            {
                faults.Add(new(first.Line, $"{first.Domain} needs a tenant of 1 to 255 printable characters"));
                continue;
            }

            faults.AddRange(domain.Where(row => row.Tenant is not null && !IsSame(row.Tenant, tenant)).Select(
                row => new ImportNote(
                    row.Line, $"a domain has one tenant, and an earlier line gives {first.Domain} to {tenant}")));
            owners[domain.Key] = tenant;
            if (seen.Add(Folded.Tenant(tenant)) && await tenants.FindAsync(tenant, cancellationToken) is null)
            {
                warnings.Add(new(first.Line, $"the tenant {tenant} is new, and has no limits"));
            }
        }

        return owners;
    }

    private static bool IsSame(string one, string other) => Folded.Tenant(one) == Folded.Tenant(other);

    private async Task<string?> FindOwnerAsync(string domain, CancellationToken cancellationToken) =>
        await directory.FindDomainAsync(domain, cancellationToken) is { } found
            ? (await directory.FindTenantAsync(found.Tenant, cancellationToken))?.Name
            : null;

    private sealed record Row(int Line, string Domain, string? Tenant);
}
