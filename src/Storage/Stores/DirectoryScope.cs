using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores;

/// <summary>
/// Names what a directory change reads and writes. Each object stands for the tenant that has it when the change runs,
/// and a name that is free stands for itself. Changes with nothing in common run at the same time (invariant I16).
/// </summary>
internal sealed record DirectoryScope
{
    /// <summary>The host's own rows. It excludes no tenant's changes.</summary>
    public static readonly DirectoryScope Host = new() { Tenants = [0] };

    /// <summary>For the rare change that depends on the rows of all tenants.</summary>
    public static readonly DirectoryScope All = new() { IsAll = true };

    public bool IsAll { get; private init; }

    public long[] Tenants { get; init; } = [];

    public long[] Domains { get; init; } = [];

    /// <summary>The ids of accounts, including removed ones, and the negated ids of administrators.</summary>
    public long[] Logins { get; init; } = [];

    public string[] TenantNames { get; init; } = [];

    public string[] DomainNames { get; init; } = [];

    public string[] AdministratorNames { get; init; } = [];

    /// <summary>Null unless the change adds rows that need an id; see <see cref="Adding"/>.</summary>
    public int? NewUsers { get; private init; }

    /// <param name="tenant">Null for the host.</param>
    public static DirectoryScope Of(TenantId? tenant) => new() { Tenants = [tenant?.Value ?? 0] };

    public static DirectoryScope Of(DomainId domain) => new() { Domains = [domain.Value] };

    public static DirectoryScope Of(DomainRecord domain) => Of(domain.Id) with { Tenants = [domain.Tenant.Value] };

    public static DirectoryScope Of(AccountRecord user) => Of([user]);

    public static DirectoryScope Of(IEnumerable<AccountRecord> users) => new()
    {
        Tenants = [.. users.Select(static user => user.Tenant.Value).Distinct()],
        Logins = [.. users.Select(static user => user.Id.Value)],
    };

    public static DirectoryScope OfLogin(params long[] ids) => new() { Logins = ids };

    public static DirectoryScope OfTenant(string name) => new() { TenantNames = [name] };

    public static DirectoryScope OfDomain(string name) => new() { DomainNames = [name] };

    /// <summary>
    /// Says that the change may add the tenants and domains that it names, and this many users. Their ids are reserved
    /// first, because the change would otherwise keep the host's id counters locked.
    /// </summary>
    public DirectoryScope Adding(int users = 0) => this with { NewUsers = users };
}
