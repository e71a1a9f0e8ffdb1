using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Storage;

/// <summary>The object that limits apply to: a tenant, a domain, or a mailbox given by address or id.</summary>
public abstract record LimitTarget
{
    private LimitTarget()
    {
    }

    public sealed record Tenant(string Name) : LimitTarget;

    public sealed record Domain(string Name) : LimitTarget;

    public sealed record Account(string LocalPart, string DomainName) : LimitTarget;

    public sealed record Mailbox(MailboxId Id) : LimitTarget;
}

/// <summary>The limits set on a target and on the levels above it. The levels below the target are empty.</summary>
/// <param name="Name">The tenant name, domain name or address, as spelled when it was created.</param>
/// <param name="Id">The mailbox id, or null if the target is a tenant or domain.</param>
/// <param name="Total">The total quota of the mailbox's tenant, or null if it has none.</param>
public sealed record LimitLevels(
    string Name, MailboxLimits Tenant, MailboxLimits Domain, MailboxLimits Mailbox, MailboxId? Id,
    TenantTotal? Total = null)
{
    internal MoveState Move { get; init; }

    /// <summary>The language tag of the user, or else of the last browser or the tenant, or null.</summary>
    internal string? Language { get; init; }

    /// <summary>The tenant's own values for the domain. The public properties have those of the host.</summary>
    internal MailboxLimits OwnDomain { get; init; } = MailboxLimits.Inherited;

    /// <summary>The tenant's own values for the mailbox.</summary>
    internal MailboxLimits OwnMailbox { get; init; } = MailboxLimits.Inherited;

    /// <summary>The storage quota in the tenant's plan.</summary>
    internal long? TenantPlan { get; init; }

    /// <summary>The storage quota in the user's plan.</summary>
    internal long? UserPlan { get; init; }
}

/// <param name="Octets">The limit on the combined size of all the tenant's mailboxes.</param>
public sealed record TenantTotal(TenantId Tenant, long Octets);

/// <summary>A mailbox that may contain messages older than its retention period.</summary>
/// <param name="Before">Messages older than this are removed.</param>
public sealed record RetentionCandidate(MailboxId Mailbox, DateTimeOffset Before);

/// <param name="Next">Where the next page starts, or null if this is the last page.</param>
public sealed record RetentionPage(ImmutableArray<RetentionCandidate> Candidates, MailboxId? Next);

/// <summary>Messages of INBOX that are older than a date.</summary>
/// <param name="Numbers">The message numbers in ascending order.</param>
/// <param name="IsAll">True if the list is complete.</param>
/// <param name="OldestKept">
/// If the list is complete, the date of the oldest message that has not expired, or null if there is none.
/// </param>
/// <param name="LastNumber">The mailbox's last message number at the time of the read.</param>
public sealed record ExpiredMessages(
    ImmutableArray<MessageNumber> Numbers, bool IsAll, DateTimeOffset? OldestKept, MessageNumber LastNumber);

/// <summary>Stores the limits of tenants, domains and mailboxes, and reads the usage that they apply to.</summary>
public interface IQuotaStore
{
    /// <summary>Raised on any thread after a change of limits is committed, so that caches can drop them.</summary>
    event Action Changed;

    /// <summary>Null when there is no such tenant, domain or mailbox.</summary>
    ValueTask<LimitLevels?> FindAsync(LimitTarget target, CancellationToken cancellationToken);

    /// <summary>Durable when the task completes. <paramref name="change"/> is called inside the transaction.</summary>
    Task<DirectoryChange> ChangeAsync(
        LimitTarget target, Func<MailboxLimits, MailboxLimits> change, CancellationToken cancellationToken);

    /// <summary>
    /// Returns the committed size of all messages in a mailbox, or 0 if the mailbox does not exist. It includes every
    /// acknowledged write. The value is a counter, so the cost does not depend on the size of the mailbox.
    /// </summary>
    ValueTask<long> UsedOctetsAsync(MailboxId mailbox, CancellationToken cancellationToken);

    /// <summary>
    /// Returns the committed size of all messages of a tenant. The value is a counter, so the cost is constant.
    /// </summary>
    ValueTask<long> UsedByTenantAsync(TenantId tenant, CancellationToken cancellationToken);

    /// <summary>
    /// Examines up to <paramref name="limit"/> mailboxes after <paramref name="after"/>, in id order. A mailbox that
    /// was found to have no expired messages is not returned again until it has some.
    /// </summary>
    /// <param name="presetDays">
    /// The retention for mailboxes that have none set at any level. If null, they keep messages forever.
    /// </param>
    ValueTask<RetentionPage> ListRetentionAsync(
        MailboxId after, int? presetDays, DateTimeOffset now, int limit, CancellationToken cancellationToken);

    /// <summary>Returns the shortest retention in days that is set at any level, or null if none is set.</summary>
    ValueTask<int?> ShortestRetentionAsync(CancellationToken cancellationToken);

    ValueTask<ExpiredMessages> ListExpiredAsync(
        MailboxId mailbox, DateTimeOffset before, int limit, CancellationToken cancellationToken);
}
