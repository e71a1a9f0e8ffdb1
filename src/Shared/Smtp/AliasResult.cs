using System.Collections.Frozen;

namespace MailCluster.Shared.Smtp;

/// <summary>The mailbox or the remote address that gets a copy.</summary>
internal readonly record struct CopyTarget(MailboxId Mailbox, string? Address = null);

/// <summary>The facts about an alias that its list of mailboxes does not show. Most aliases have none.</summary>
/// <param name="LeavesTenant">True if the alias leads to an address of another tenant.</param>
/// <param name="Tenants">The tenant of each user who is reached in another tenant than the alias's.</param>
/// <param name="Tagged">The address of each mailbox that the alias names as user+tag, in SMTP syntax.</param>
internal sealed record AliasResult(
    bool LeavesTenant, IReadOnlyDictionary<MailboxId, TenantId> Tenants, IReadOnlyDictionary<MailboxId, string> Tagged)
{
    /// <summary>
    /// The mailbox for whose copy each target waits, or 0 if a way to it passes no held mailbox. It is null unless the
    /// alias passes the forwarding of a held mailbox.
    /// </summary>
    public IReadOnlyDictionary<CopyTarget, MailboxId>? HeldForwarders { get; init; }

    /// <summary>Describes an address that stands for these mailboxes of another tenant.</summary>
    public static AliasResult Into(TenantId tenant, IEnumerable<MailboxId> mailboxes) => new(
        LeavesTenant: true, mailboxes.ToDictionary(static mailbox => mailbox, _ => tenant),
        FrozenDictionary<MailboxId, string>.Empty);

    /// <summary>Returns null if the mailbox belongs to the alias's own tenant.</summary>
    public TenantId? TenantOf(MailboxId? mailbox) =>
        mailbox is { } id && Tenants.TryGetValue(id, out var tenant) ? tenant : null;

    public string? TaggedAddressOf(MailboxId mailbox) => Tagged.GetValueOrDefault(mailbox);
}
