using System.Collections.Immutable;
using MailCluster.Actors.Scheduling;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Accounts;

internal sealed class AliasLookup(ISqlEngine engine) : IAliasLookup
{
    /// <summary>Calendar clients offer these addresses in a menu, so a longer list would be of no use.</summary>
    private const int AliasesMax = 200;

    public async ValueTask<ImmutableArray<string>> ListAsync(
        TenantId tenant, string target, CancellationToken cancellationToken) =>
    [
        .. await engine.ReadAsync(
            session => session.ListAsync(
                "SELECT l.local_part || '@' || d.name FROM alias_target t "
                + "JOIN alias l ON l.domain = t.domain AND l.folded = t.folded JOIN domain d ON d.id = t.domain "
                + "WHERE lower(t.target) = lower($1) AND d.tenant = $2 AND l.folded <> '*' ORDER BY 1 LIMIT $3",
                static row => row.Text(0), target, tenant.Value, AliasesMax),
            cancellationToken).ConfigureAwait(false),
    ];
}
