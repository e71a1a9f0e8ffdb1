using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Storage;

/// <summary>
/// How to treat a message that the DMARC policy of its author's domain says to quarantine or reject. The values are
/// ordered from mildest to strictest, and their numbers are stored.
/// </summary>
public enum DmarcAction
{
    /// <summary>The result is only recorded in the Authentication-Results header.</summary>
    None = 0,

    /// <summary>The message is delivered as junk.</summary>
    Junk = 1,

    /// <summary>The policy is followed: "reject" refuses the message, and "quarantine" delivers it as junk.</summary>
    Refuse = 2,
}

/// <summary>A tenant's settings and its limits across all mailboxes.</summary>
/// <param name="TotalOctets">The limit on the total size of all messages, or null for no limit.</param>
/// <param name="UsersMax">The maximum number of users, not counting postmasters, or null for no limit.</param>
/// <param name="HasSearchIndex">See <see cref="ITextIndex"/>.</param>
public sealed record TenantTerms(
    bool IsSuspended = false, long? TotalOctets = null, int? UsersMax = null, DmarcAction Dmarc = DmarcAction.Junk,
    bool HasSearchIndex = true)
{
    /// <summary>The name of the plan that supplies the limits which are null here. A limit of -1 lifts it.</summary>
    internal string? Plan { get; init; }

    internal int? DomainsMax { get; init; }
}

/// <summary>The limits of a whole tenant. Null means unlimited.</summary>
internal readonly record struct TenantLimits(long? Octets, int? Users, int? Domains);

public sealed record TenantState(TenantId Id, string Name, TenantTerms Terms, long Domains)
{
    internal HostLock Lock { get; init; }

    /// <summary>The limits in force, from <see cref="Terms"/> or else from the plan.</summary>
    internal TenantLimits Limits { get; init; }

    internal bool RequiresSecondFactor { get; init; }

    internal long PermanentId { get; init; }
}

/// <summary>The scope of a usage listing.</summary>
public abstract record UsageScope
{
    private UsageScope()
    {
    }

    /// <summary>A row for each tenant.</summary>
    public sealed record Tenants : UsageScope;

    /// <summary>A row for each domain of a tenant.</summary>
    public sealed record DomainsOf(string Tenant) : UsageScope;

    /// <summary>A row for each user of a domain, including the postmaster.</summary>
    public sealed record UsersOf(string Domain) : UsageScope;
}

/// <param name="Name">The tenant name, the domain name or the user's local part.</param>
/// <param name="Octets">The stored size of the existing messages.</param>
/// <param name="Traffic">The traffic in the requested month.</param>
public sealed record UsageRow(string Name, long Users, long Messages, long Octets, MailTraffic Traffic);

/// <summary>Stores tenants with their limits and usage. Names are compared in invariant lower case.</summary>
public interface ITenantStore
{
    /// <summary>Returns the tenant of that name, or null if there is none.</summary>
    ValueTask<TenantState?> FindAsync(string name, CancellationToken cancellationToken);

    /// <summary>
    /// Returns the tenant's DMARC action, or <see cref="DmarcAction.Junk"/> if the tenant does not exist. Costs one key
    /// lookup.
    /// </summary>
    ValueTask<DmarcAction> DmarcActionOfAsync(TenantId tenant, CancellationToken cancellationToken);

    /// <summary>
    /// Returns whether the full-text index is enabled for the mailbox's tenant. Costs one key lookup.
    /// </summary>
    ValueTask<bool> HasSearchIndexAsync(MailboxId mailbox, CancellationToken cancellationToken);

    /// <summary>
    /// Removes the tenant's mailboxes from the full-text index in small writes, including those of removed users. If
    /// this is interrupted and the tenant's index is off, the store finishes it in the background.
    /// </summary>
    Task ForgetWordsAsync(TenantId tenant, CancellationToken cancellationToken);

    /// <summary>Lists tenants by name, starting after <paramref name="after"/>.</summary>
    ValueTask<ImmutableArray<TenantState>> ListAsync(string? after, int limit, CancellationToken cancellationToken);

    Task<DirectoryChange> AddAsync(string name, TenantTerms terms, CancellationToken cancellationToken);

    /// <summary>
    /// Changes a tenant's settings. Suspending a tenant suspends all its users: they cannot log in, and new mail for
    /// them is refused.
    /// </summary>
    Task<DirectoryChange> ChangeAsync(
        string name, Func<TenantTerms, TenantTerms> change, CancellationToken cancellationToken);

    /// <summary>Removes a tenant. Returns Conflict if it still has domains.</summary>
    Task<DirectoryChange> RemoveAsync(string name, CancellationToken cancellationToken);

    /// <summary>Lists the names of up to <paramref name="limit"/> of the tenant's domains.</summary>
    ValueTask<ImmutableArray<string>> ListDomainsAsync(
        TenantId tenant, int limit, CancellationToken cancellationToken);

    /// <param name="after">The last name of the previous page.</param>
    /// <param name="month">The month whose traffic is listed, such as 202612.</param>
    ValueTask<ImmutableArray<UsageRow>> ListUsageAsync(
        UsageScope scope, string? after, int month, int limit, CancellationToken cancellationToken);
}
