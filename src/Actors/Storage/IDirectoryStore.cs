using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Storage;

public sealed record TenantRecord(TenantId Id, string Name);

public sealed record DomainRecord(DomainId Id, TenantId Tenant, string Name)
{
    internal bool IsTenantSuspended { get; init; }
}

/// <param name="Keys">
/// Null: there is no password (the postmaster mailbox of a new domain), or only a <see cref="ForeignHash"/>.
/// </param>
/// <param name="CredentialVersion">
/// Rises with every change of password or state; caches of successes are bound to it.
/// </param>
public sealed record AccountRecord(
    AccountId Id, TenantId Tenant, DomainId Domain, string LocalPart, string DomainName, ScramKeys? Keys,
    bool Suspended, long CredentialVersion)
{
    public string Address => $"{LocalPart}@{DomainName}";

    /// <summary>
    /// "{SCHEME}value" of another server (<see cref="Accounts.Foreign.ForeignHash"/>); null once there are keys.
    /// </summary>
    public string? ForeignHash { get; init; }

    public ImmutableArray<AppPassword> AppPasswords { get; init; } = [];

    /// <summary>Somebody can log in, unless suspended.</summary>
    public bool HasPassword => Keys is not null || ForeignHash is not null || !AppPasswords.IsEmpty;
}

/// <param name="LocalPart"><see cref="CatchAll"/>: every name of the domain that is no user and no other alias.</param>
/// <param name="Targets">
/// Full addresses; they may be aliases themselves. With <see cref="CatchAll"/> before the @: the name that was asked
/// for, in that domain.
/// </param>
public sealed record AliasRecord(DomainId Domain, string LocalPart, string DomainName, ImmutableArray<string> Targets)
{
    public const string CatchAll = "*";
}

/// <summary>Totals of a mailbox for an administrator.</summary>
public sealed record MailboxTotals(long Messages, long Octets, DateTimeOffset? Oldest, DateTimeOffset? Newest);

public enum DirectoryChange
{
    Done,
    AlreadyExists,
    NotFound,

    /// <summary>A domain with users, an alias onto itself.</summary>
    Conflict,
}

/// <summary>
/// Tenants, domains, users, aliases. Names are kept as given and compared folded: domains in either form of their name
/// (<see cref="Shared.Text.DomainName"/>), local parts by invariant lower case. Every change is durable when its task
/// completes, and raises <see cref="Changed"/> after that.
/// </summary>
public interface IDirectoryStore
{
    /// <summary>
    /// Something changed; caches drop what they hold of that domain (empty: all). Raised on any thread.
    /// </summary>
    event Action<string> Changed;

    ValueTask<TenantRecord?> FindTenantAsync(TenantId tenant, CancellationToken cancellationToken);

    ValueTask<DomainRecord?> FindDomainAsync(string domain, CancellationToken cancellationToken);

    ValueTask<AccountRecord?> FindAccountAsync(string localPart, string domain, CancellationToken cancellationToken);

    ValueTask<AliasRecord?> FindAliasAsync(string localPart, string domain, CancellationToken cancellationToken);

    /// <summary>
    /// Pages of at most <paramref name="limit"/> in name order; <paramref name="after"/> is the last name of the page
    /// before.
    /// </summary>
    ValueTask<ImmutableArray<DomainRecord>> ListDomainsAsync(
        string? after, int limit, CancellationToken cancellationToken);

    ValueTask<ImmutableArray<AccountRecord>> ListAccountsAsync(
        string domain, string? after, int limit, CancellationToken cancellationToken);

    ValueTask<ImmutableArray<AliasRecord>> ListAliasesAsync(
        string domain, string? after, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Makes the tenant when it is new, the domain, and its postmaster mailbox (no login until a password is set).
    /// </summary>
    Task<DirectoryChange> AddDomainAsync(string tenant, string domain, CancellationToken cancellationToken);

    /// <summary>
    /// Refused with Conflict while it has users other than the postmaster mailbox, unless <paramref name="withUsers"/>.
    /// </summary>
    Task<DirectoryChange> RemoveDomainAsync(string domain, bool withUsers, CancellationToken cancellationToken);

    /// <summary>
    /// Adds users with their mailboxes (INBOX, UIDVALIDITY) in one commit; those that exist are left as they are.
    /// Returns how many were new.
    /// </summary>
    Task<int> AddAccountsAsync(
        string domain, ImmutableArray<(string LocalPart, ScramKeys? Keys)> accounts,
        CancellationToken cancellationToken);

    /// <summary>
    /// Conflict: the account has app passwords, and these keys another salt or count than they have.
    /// </summary>
    Task<DirectoryChange> SetKeysAsync(
        string localPart, string domain, ScramKeys keys, CancellationToken cancellationToken);

    /// <summary>
    /// Puts keys of the same password in the place of what is there: those that also have its normal form (<see
    /// cref="ScramKeys.ServerKey"/>), or the first ones after a hash of another server. NotFound when the password or
    /// state has changed since the record was read.
    /// </summary>
    Task<DirectoryChange> CompleteKeysAsync(
        AccountRecord account, ScramKeys keys, CancellationToken cancellationToken);

    Task<DirectoryChange> SetSuspendedAsync(
        string localPart, string domain, bool suspended, CancellationToken cancellationToken);

    /// <summary>
    /// Removes the user with the mailbox and its messages. The account's number is never given again.
    /// </summary>
    Task<DirectoryChange> RemoveAccountAsync(string localPart, string domain, CancellationToken cancellationToken);

    Task<DirectoryChange> AddAliasAsync(
        string localPart, string domain, ImmutableArray<string> targets, CancellationToken cancellationToken);

    Task<DirectoryChange> RemoveAliasAsync(string localPart, string domain, CancellationToken cancellationToken);

    ValueTask<MailboxTotals?> TotalsAsync(MailboxId mailbox, CancellationToken cancellationToken);
}
