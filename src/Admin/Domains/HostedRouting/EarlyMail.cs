using MailCluster.Actors.Runtime;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>
/// Recognizes mail for a domain whose MX was changed before its proof was published. Only domains that somebody has
/// asked for are looked up, so a client cannot make the node query other names.
/// </summary>
/// <param name="services">Provides the resolver, which is created at the first lookup.</param>
internal sealed class EarlyMail(DomainClaimStore claims, IServiceProvider services, TimeProvider time)
{
    private const int DomainsMax = 1000;

    /// <summary>An MX elsewhere is not cached, because an outdated answer would bounce mail.</summary>
    private readonly BoundedCache<string, bool> _leadingHere = new(DomainsMax, TimeSpan.FromSeconds(30), time);

    /// <inheritdoc cref="Actors.Accounts.IDomainRouter.AwaitsProofAsync"/>
    public async Task<bool> AwaitsProofAsync(string domain, bool isMxHere)
    {
        if (!await claims.IsClaimedAsync(domain, CancellationToken.None))
        {
            return false;
        }

        var name = DomainName.Fold(domain);
        if (isMxHere || _leadingHere.TryGet(name, out _))
        {
            return true;
        }

        // A failed lookup defers the mail too, because the sender has found this host somehow.
        var found = await services.GetRequiredService<MxLocator>().FindAsync(name, countsBackups: true);
        if (found.Location is MxLocation.Elsewhere or MxLocation.Nowhere)
        {
            return false;
        }

        _leadingHere.Set(name, true);
        return true;
    }
}
