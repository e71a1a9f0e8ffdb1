using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>The kinds of event that a webhook can subscribe to. The numbers are stored.</summary>
[Flags]
internal enum EventKinds
{
    None = 0,
    AccountChanged = 1,
    QuotaReached = 2,
    MailHeld = 4,
    MailBounced = 8,
    MailDeferred = 16,
    Complaint = 32,
    CertificateFailed = 64,
    TenantNearlyFull = 128,
}

/// <summary>
/// Something that the webhooks of the host and of one tenant are told. It holds ids and addresses, never content.
/// </summary>
/// <param name="Tenant">0 if the event is for the host only, or if another property leads to the tenant.</param>
/// <param name="Data">The members of "data" in the payload. A value is a string, a long, changes or null.</param>
internal sealed record WebhookEvent(
    EventKinds Kind, TenantId Tenant, DateTimeOffset Time, params (string Name, object? Value)[] Data)
{
    /// <summary>More changes make further events. Web frameworks often refuse a body above 100 kB.</summary>
    private const int ChangesMax = 500;

    /// <summary>The name of each kind in payloads and in the API.</summary>
    public static readonly ImmutableArray<(EventKinds Kind, string Name)> Names =
    [
        (EventKinds.AccountChanged, "account.changed"), (EventKinds.QuotaReached, "quota.reached"),
        (EventKinds.MailHeld, "mail.held"), (EventKinds.MailBounced, "mail.bounced"),
        (EventKinds.MailDeferred, "mail.deferred"), (EventKinds.Complaint, "mail.complaint"),
        (EventKinds.CertificateFailed, "certificate.failed"), (EventKinds.TenantNearlyFull, "tenant.nearly-full"),
    ];

    private static readonly string[] s_accountObjects =
        ["user", "domain", "tenant", "shared-mailbox", "quota", "directory", "settings"];

    public string Type => Names.First(each => each.Kind == Kind).Name;

    public AccountId User { get; init; }

    public DomainId Domain { get; init; }

    /// <summary>The name of a tenant that the same commit creates.</summary>
    public string? NewTenant { get; init; }

    /// <summary>The change of an account.changed event, which names the user whose id the event gets.</summary>
    public AuditEntry? Change { get; init; }

    /// <summary>Returns none unless the entry records a change of a tenant, a domain or a user.</summary>
    public static IEnumerable<WebhookEvent> Of(AuditEntry entry, DateTimeOffset now) =>
        entry.Action.Split('.') is [var kind, not ("export" or "sync")] && s_accountObjects.Contains(kind)
            ? (entry.Itemized ?? entry.Changes).Chunk(ChangesMax).DefaultIfEmpty([]).Select(changes => new WebhookEvent(
                EventKinds.AccountChanged, entry.Tenant ?? default, now, ("action", entry.Action),
                ("target", entry.Target), ("changes", changes)) { NewTenant = entry.NewTenant, Change = entry })
            : [];

    /// <param name="id">The id without its brackets, or empty.</param>
    public static (string Name, object? Value) MessageIdOf(string id) => ("messageId", id is "" ? null : $"<{id}>");
}
