using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Wiring;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Sending;

namespace MailCluster.Frontend.Upgrades;

/// <summary>Finds the domains whose MX is elsewhere, for "upgrade check".</summary>
internal sealed class MxSurvey(MailClusterOptions options, IMeterFactory meters, TimeProvider time)
{
    /// <summary>The survey ends if all these lookups fail, because each further batch would wait as long.</summary>
    private const int BatchDomains = 32;

    private readonly MxLocator _locator = RemoteMail.LocatorOf(
        options, new DnsLookup(new() { Servers = options.Outbound.Resolvers }, new DnsMetrics(meters), time), time);

    private bool _hasGivenUp;

    /// <summary>The number of domains whose lookup has failed or was left out.</summary>
    public int Unchecked { get; private set; }

    public async Task<List<string>> SelectElsewhereAsync(ImmutableArray<string> domains)
    {
        if (!options.Outbound.IsOn)
        {
            return [];
        }

        List<string> elsewhere = [];
        foreach (var batch in domains.Chunk(BatchDomains))
        {
            if (_hasGivenUp)
            {
                Unchecked += batch.Length;
                continue;
            }

            var found = await _locator.SortAsync(batch);
            var failed = found[MxLocation.Unknown].Count();
            elsewhere.AddRange(found[MxLocation.Elsewhere]);
            Unchecked += failed;
            _hasGivenUp = failed == BatchDomains;
        }

        return elsewhere;
    }
}
