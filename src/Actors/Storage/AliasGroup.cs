using MailCluster.Shared;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Storage;

/// <summary>The group whose address an alias is.</summary>
/// <param name="OwnTargets">The number of the alias's targets that are stored with it. They precede members.</param>
internal sealed record AliasGroup(
    string Name, TenantId Tenant, GroupWriters Writers, IReadOnlySet<AccountId> Members, int OwnTargets)
{
    public bool Admits(ProvedSender sender) => Writers == GroupWriters.Anybody
        || (sender.Tenant == Tenant && (Writers == GroupWriters.Tenant || Members.Contains(sender.User)));
}
