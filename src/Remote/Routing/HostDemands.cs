using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Feedback;
using MailCluster.Remote.Policy;

namespace MailCluster.Remote.Routing;

/// <summary>
/// Determines the TLS requirements of MX hosts. DANE (RFC 7672) takes precedence over MTA-STS (RFC 8461 §2).
/// </summary>
internal sealed class HostDemands(RouteOptions options, IDnsLookup dns, StsPolicies? policies, DnsMetrics metrics)
{
    private const int Sha256Length = 32;
    private const int Sha512Length = 64;

    /// <param name="exchangers">The result of the MX lookup, which may have no records.</param>
    /// <param name="hosts">At least one, each with addresses.</param>
    public async ValueTask<RouteAnswer> ApplyAsync(
        string domain, DnsAnswer<MailExchanger> exchangers, ImmutableArray<(string Name, HostAddresses Host)> hosts,
        CancellationToken cancellationToken)
    {
        var answer = await FindDemandsAsync(domain, exchangers, hosts, cancellationToken);
        var isUnrestricted = answer is RouteAnswer.Hosts { InOrder: var allowed } && allowed.Length == hosts.Length
            && allowed.All(static host => host.Tls is TlsDemand.Opportunistic);
        return isUnrestricted ? answer : answer with
        {
            WithoutPolicies = new([.. hosts.Select(host => new RemoteHost(
                host.Name, options.ExchangerPort, host.Host.InOrder, TlsDemand.Opportunistic.Instance))]),
        };
    }

    private async ValueTask<RouteAnswer> FindDemandsAsync(
        string domain, DnsAnswer<MailExchanger> exchangers, ImmutableArray<(string Name, HostAddresses Host)> hosts,
        CancellationToken cancellationToken)
    {
        ImmutableArray<string> domains = exchangers.Canonical is { } canonical ? [domain, canonical] : [domain];
        var demands = await Task.WhenAll(hosts.Select(host =>
            exchangers.IsAuthentic && host.Host.IsAuthentic && options.UsesDane
                ? DaneAsync(domains, host.Name, host.Host.Canonical, cancellationToken)
                : Task.FromResult<TlsDemand?>(TlsDemand.Opportunistic.Instance)));
        ImmutableArray<RemoteHost> known =
        [
            .. hosts.Zip(demands).Where(static pair => pair.Second is not null).Select(pair => new RemoteHost(
                pair.First.Name, options.ExchangerPort, pair.First.Host.InOrder, pair.Second!,
                IsNameTrusted: exchangers.IsAuthentic || exchangers.Status == DnsStatus.NoRecords)),
        ];
        if (known.IsEmpty)
        {
            return RouteReplies.NoTlsa(domain);
        }

        if (!options.UsesMtaSts || policies is null || known.All(static host => host.Tls is TlsDemand.Dane)
            || await policies.FindAsync(domain, cancellationToken) is not { Mode: not StsMode.None } policy)
        {
            return HostsOf(domain, known, null);
        }

        ImmutableArray<RemoteHost> named = [.. known.Select(host => Apply(policy, host)).OfType<RemoteHost>()];
        return named.IsEmpty ? RouteReplies.NotInPolicy(domain) : HostsOf(domain, named, policy);
    }

    private RouteAnswer.Hosts HostsOf(string domain, ImmutableArray<RemoteHost> hosts, StsPolicy? policy) => new(
        !options.ReportsTls ? hosts
        : [.. hosts.Select(host => host with { Reported = TlsPolicy.Of(domain, host.Tls, policy) })]);

    /// <summary>
    /// Looks up a host's TLSA records. If its name is a CNAME, the target is tried first and then the original name
    /// (RFC 7672 §2.2.2).
    /// </summary>
    /// <param name="domains">
    /// The recipient's domain and its CNAME target. A certificate may name them too (§3.2.2).
    /// </param>
    /// <returns>Null if the lookup failed and the host must be skipped for now.</returns>
    private async Task<TlsDemand?> DaneAsync(
        ImmutableArray<string> domains, string host, string? canonical, CancellationToken cancellationToken)
    {
        foreach (var name in canonical is null ? (string[])[host] : [canonical, host])
        {
            var answer = await dns.TlsasAsync(
                string.Create(CultureInfo.InvariantCulture, $"_{options.ExchangerPort}._tcp.{name}"),
                cancellationToken);
            if (answer.Status == DnsStatus.Unavailable)
            {
                // An attacker may be blocking the lookup to force a downgrade (RFC 7672 §2.1.2).
                metrics.Judged(DaneOutcome.Unavailable);
                return null;
            }

            if (answer is { Status: DnsStatus.Found, IsAuthentic: true })
            {
                ImmutableArray<TlsaRecord> usable = [.. answer.Records.Where(IsUsable)];
                metrics.Judged(usable.IsEmpty ? DaneOutcome.Unusable : DaneOutcome.Usable);
                return usable.IsEmpty ? TlsDemand.Encrypted.Instance : new TlsDemand.Dane(usable, [name, .. domains]);
            }
        }

        return TlsDemand.Opportunistic.Instance;
    }

    /// <summary>
    /// Accepts DANE-TA(2) and DANE-EE(3) records for a certificate or its key, in full or as a SHA-2 hash (RFC 7672
    /// §3.1). Usages 0 and 1 rely on CAs, and mail servers have no agreed set of those (§3.1.3).
    /// </summary>
    private static bool IsUsable(TlsaRecord record) => record is { Usage: 2 or 3, Selector: 0 or 1 }
        && record.MatchingType switch
        {
            0 => record.Association.Length > 0,
            1 => record.Association.Length == Sha256Length,
            2 => record.Association.Length == Sha512Length,
            _ => false,
        };

    /// <returns>Null if the policy forbids the host.</returns>
    private RemoteHost? Apply(StsPolicy policy, RemoteHost host)
    {
        if (host.Tls is TlsDemand.Dane)
        {
            return host;
        }

        var isNamed = policy.Names(host.Name);
        if (policy.Mode == StsMode.Testing)
        {
            metrics.Judged(isNamed ? StsOutcome.TestPassed : StsOutcome.TestFailed);
            return host;
        }

        metrics.Judged(isNamed ? StsOutcome.Enforced : StsOutcome.LeftOut);
        return isNamed ? host with { Tls = new TlsDemand.Verified([host.Name]) } : null;
    }
}
