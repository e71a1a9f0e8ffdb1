using MailCluster.Shared;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Sieve;

/// <summary>The host, a tenant or a user, as the owner of Sieve scripts.</summary>
/// <param name="Id">The id of the tenant or the mailbox. It is 0 for the host.</param>
internal readonly record struct SieveOwner(SieveLevel Level, long Id)
{
    public static readonly SieveOwner Host = new(SieveLevel.Host, 0);

    /// <summary>The person to record with the scripts that a change saves, activates or renames.</summary>
    public Acting By { get; private init; }

    public static SieveOwner Of(Acting acting) => new(SieveLevel.User, acting.Mailbox.Value) { By = acting };

    public static SieveOwner Of(TenantId tenant) => new(SieveLevel.Tenant, tenant.Value);

    public static SieveOwner Of(MailboxId mailbox) => new(SieveLevel.User, mailbox.Value);
}
