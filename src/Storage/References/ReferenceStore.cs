using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Declarations;

namespace MailCluster.Storage.References;

/// <summary>Runs the <see cref="AddressUse"/> of every feature for a change.</summary>
internal sealed class ReferenceStore(ISqlEngine engine, RuleRewriter? rules = null)
{
    private static IEnumerable<AddressUse> Uses => Features.All.SelectMany(static feature => feature.References);

    /// <summary>Adapts all references inside the transaction of a rename or a move.</summary>
    public static async ValueTask FollowAsync(ISqlSession session, AddressChange change, RuleRewriter? rules)
    {
        var scan = await AddressScan.StartAsync(session, change, rules).ConfigureAwait(false);
        foreach (var use in Uses)
        {
            if (use.Follow is { } follow)
            {
                await follow(scan).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Adds what the change concerns to the report. Call it before the change is made.</summary>
    public async Task<ReferenceReport> FindAsync(
        AddressChange change, ReferenceReport report, CancellationToken cancellationToken)
    {
        // Each feature gets a read of its own, so that a large tenant does not hold a connection for long.
        var scan = await engine.ReadAsync(session => AddressScan.StartAsync(session, change, rules), cancellationToken)
            .ConfigureAwait(false);
        foreach (var use in Uses)
        {
            _ = await engine.ReadAsync(
                async session =>
                {
                    scan.Session = session;
                    await use.Find(scan, report).ConfigureAwait(false);
                    return report;
                },
                cancellationToken).ConfigureAwait(false);
        }

        report.Mentions.UnionWith(scan.Mentions.Select(one => (scan.Domain, one.Name, one.Holder)));
        return report;
    }

    /// <summary>Lists what is deleted with a tenant.</summary>
    public ValueTask<ReferenceReport> FindOwnedAsync(TenantId tenant, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => TenantReferences.FindOwnedAsync(session, tenant), cancellationToken);

    /// <inheritdoc cref="AliasReferences.LeadingToAsync"/>
    public ValueTask<List<string>> ListAliasesAsync(AccountRecord user, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => AliasReferences.LeadingToAsync(session, user), cancellationToken);
}
