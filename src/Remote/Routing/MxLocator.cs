using System.Collections.Immutable;
using System.Net;
using MailCluster.Remote.Dns;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.Routing;

/// <param name="Addresses">The addresses of the MX hosts, if they are elsewhere.</param>
internal sealed record MxFinding(MxLocation Location, ImmutableArray<IPAddress> Addresses)
{
    public static readonly MxFinding Failed = new(MxLocation.Unknown, []);

    /// <summary>The domain has no MX record, so the location is that of its address record.</summary>
    public bool IsImplicit { get; init; }
}

/// <summary>Finds out whether senders deliver a domain's mail to this host or to another (RFC 5321 §5.1).</summary>
/// <param name="dns">It must not cache, so that a changed MX is seen as soon as the resolver has it.</param>
/// <param name="exchangers">The names that this host wants in MX records.</param>
internal sealed class MxLocator(
    IDnsLookup dns, RouteOptions options, ImmutableArray<string> exchangers, TimeProvider time)
{
    /// <summary>Leaves time to repeat one lost query.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    public IDnsLookup Dns => dns;

    /// <param name="countsBackups">Ignores the preferences, so the result is Here if any MX is this host.</param>
    public async Task<MxFinding> FindAsync(string domain, bool countsBackups = false)
    {
        using var deadline = new CancellationTokenSource(Timeout, time);
        try
        {
            var answer = await dns.ExchangersAsync(DomainName.ToAscii(domain), deadline.Token);
            return answer.Status switch
            {
                DnsStatus.Unavailable => MxFinding.Failed,
                DnsStatus.Found when countsBackups => await LocateAsync(
                    [.. answer.Records.Select(static record => record with { Preference = 0 })], deadline.Token),
                DnsStatus.Found => await LocateAsync(answer.Records, deadline.Token),

                // The implicit MX is often only a web server, so this host counts as its backup.
                DnsStatus.NoRecords when countsBackups => new(MxLocation.Here, []),
                DnsStatus.NoRecords => await LocateImplicitAsync(domain, deadline.Token),
                _ => new(MxLocation.Nowhere, []),
            };
        }
        catch (OperationCanceledException)
        {
            return MxFinding.Failed;
        }
    }

    /// <summary>Looks up all the domains at the same time, and groups them by the result.</summary>
    public async Task<ILookup<MxLocation, string>> SortAsync(string[] domains)
    {
        var findings = await Task.WhenAll(domains.Select(domain => FindAsync(domain)));
        return findings.Zip(domains).ToLookup(static pair => pair.First.Location, static pair => pair.Second);
    }

    /// <summary>Asks for two names that no tenant controls: the top-level domain, and that of this host.</summary>
    public async Task<bool> ResolverWorksAsync(string domain)
    {
        var names = exchangers.Take(1).Append(DomainName.ToAscii(domain).Split('.')[^1]);
        await foreach (var probe in Task.WhenEach(names.Select(IsAnsweredAsync)))
        {
            if (await probe)
            {
                return true;
            }
        }

        return false;
    }

    private async Task<bool> IsAnsweredAsync(string name)
    {
        using var deadline = new CancellationTokenSource(Timeout, time);
        try
        {
            var answer = await dns.ExchangersAsync(name, deadline.Token);
            return answer.Status != DnsStatus.Unavailable;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>The most preferred hosts that have an address decide.</summary>
    private async Task<MxFinding> LocateAsync(ImmutableArray<MailExchanger> records, CancellationToken cancel)
    {
        var levels = records.Where(static record => record.Host.Length > 0)
            .OrderBy(record => (record.Preference, !IsOwnName(record.Host))).Take(options.HostsMax)
            .GroupBy(static record => record.Preference, static record => record.Host);
        var hasFailed = false;
        foreach (var names in levels)
        {
            var found = await LocateHostsAsync([.. names], cancel);
            if (found.Location == MxLocation.Unknown)
            {
                hasFailed = true;
            }
            else if (found.Location != MxLocation.Nowhere)
            {
                return hasFailed && found.Location == MxLocation.Here ? MxFinding.Failed : found;
            }
        }

        return hasFailed ? MxFinding.Failed : new(MxLocation.Nowhere, []);
    }

    /// <summary>The result has no addresses, because a web server must not count as the domain's gateway.</summary>
    private async Task<MxFinding> LocateImplicitAsync(string domain, CancellationToken cancel)
    {
        var found = await LocateHostsAsync([DomainName.ToAscii(domain)], cancel);
        return found with { Addresses = [], IsImplicit = true };
    }

    private async Task<MxFinding> LocateHostsAsync(string[] names, CancellationToken cancel)
    {
        if (names.Any(IsOwnName))
        {
            return new(MxLocation.Here, []);
        }

        var hosts = await ResolveAsync(names, isOwn: false, cancel);
        var own = await ResolveAsync(exchangers, isOwn: true, cancel);
        ImmutableArray<IPAddress> addresses = [.. hosts.SelectMany(static host => host.InOrder)];
        if (hosts.Any(static host => host.IsOurs) || own.Any(host => host.InOrder.Any(addresses.Contains)))
        {
            return new(MxLocation.Here, []);
        }

        if (!addresses.IsEmpty)
        {
            return new(MxLocation.Elsewhere, addresses);
        }

        var hasFailed = hosts.Any(static host => host.Status == DnsStatus.Unavailable);
        return hasFailed ? MxFinding.Failed : new(MxLocation.Nowhere, []);
    }

    private bool IsOwnName(string host) =>
        options.OwnNames.Concat(exchangers).Contains(host, StringComparer.OrdinalIgnoreCase);

    private Task<HostAddresses[]> ResolveAsync(IEnumerable<string> names, bool isOwn, CancellationToken cancel) =>
        Task.WhenAll(names.Select(name => HostAddresses.FindAsync(dns, options, name, isOwn, cancel).AsTask()));
}
