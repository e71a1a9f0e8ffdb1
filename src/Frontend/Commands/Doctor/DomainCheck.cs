using System.Collections.Immutable;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Frontend.Commands.Doctor.Deliverability;
using MailCluster.Frontend.Wiring;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Routing;
using MailCluster.Remote.Signing;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Text;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>
/// Checks the DNS records of the hosted domains. One page of domains is in memory at a time, and the check ends early
/// when DNS does not answer, because every further domain would wait for its own timeouts.
/// </summary>
internal sealed class DomainCheck(
    DoctorContext context, IDnsLookup dns, DoctorReport report, DeliverabilityCheck deliverability)
{
    public const string Name = "domains";

    /// <summary>Domains that are checked at once, and so the number of open DNS queries.</summary>
    public const int Concurrency = 32;

    /// <summary>The check ends when DNS has failed for this many domains in a row.</summary>
    public const int FailuresMax = 32;

    /// <summary>Much larger than <see cref="Concurrency"/>, because each page waits for its slowest domain.</summary>
    public const int PageSize = 1024;

    private readonly DomainRecords _records = new(dns, context.Time);
    private readonly MxLocator _locator = RemoteMail.LocatorOf(context.Options, dns, context.Time);
    private readonly MailHosts _hosts = RemoteMail.HostsOf(context.Options);
    private readonly PublicEndpoints _endpoints = PublicServices.Of(context.Options);
    private SendingRules _sending = new();
    private int _checked;
    private int _correct;
    private int _failuresInRow;
    private volatile bool _hasGivenUp;

    private GatewayCheck Gateways => field ??= new(context, _locator);

    /// <param name="only">The domains to check, or empty for all domains.</param>
    public async Task RunAsync(StoreInspection? store, string[] only, CancellationToken cancellationToken)
    {
        if (store is null)
        {
            report.Add(Name, Finding.Skipped(
                "domains", "The domains could not be read.", "Fix the problem with the database or its key first."));
            return;
        }

        try
        {
            var settings = new SendingStore(store);
            _sending = await settings.ReadRulesAsync(cancellationToken);
            await (only.Length == 0
                ? CheckAllAsync(store, cancellationToken) : CheckNamedAsync(store, only, cancellationToken));
        }
        catch (StoreUnavailableException e)
        {
            report.Add(Name, Finding.Error(
                "domains", $"The database failed during the check: {e.Message}", "Check it, and run doctor again."));
        }

        if (_hasGivenUp)
        {
            report.Add(Name, Finding.Skipped(
                "domains", $"DNS failed for {FailuresMax} domains in a row, so the check ended after {_checked}.",
                ReverseDnsCheck.ResolverFix));
        }

        if (_correct > 0)
        {
            report.Add(Name, Finding.Ok(
                "domains", $"MX, SPF, DKIM and DMARC are correct for {_correct} of {DoctorReport.Count(_checked, "domain")}."));
        }
    }

    private async Task CheckAllAsync(StoreInspection store, CancellationToken cancellationToken)
    {
        var page = await store.ListDomainsAsync(null, PageSize, cancellationToken);
        if (page.IsEmpty)
        {
            report.Add(Name, Finding.Warning(
                "domains", "No domain is hosted.", $"Add one: {context.Hints.Command("domain add DOMAIN")}"));
        }

        while (!page.IsEmpty && !_hasGivenUp)
        {
            await CheckPageAsync(store, page, cancellationToken);
            page = await store.ListDomainsAsync(page[^1], PageSize, cancellationToken);
        }
    }

    private async Task CheckNamedAsync(StoreInspection store, string[] domains, CancellationToken cancellationToken)
    {
        foreach (var domain in domains.Select(DomainName.Fold).Distinct())
        {
            if (await store.HasDomainAsync(domain, cancellationToken))
            {
                await CheckPageAsync(store, [domain], cancellationToken);
            }
            else
            {
                report.Add(Name, Finding.Error(domain, "This domain is not hosted here.",
                    $"Check its spelling, or add it: {context.Hints.Command($"domain add {CommandHints.Quote(domain)}")}"));
            }
        }
    }

    private async Task CheckPageAsync(
        StoreInspection store, ImmutableArray<string> domains, CancellationToken cancellationToken)
    {
        var results = new List<Finding>?[domains.Length];
        var parallel = new ParallelOptions
        {
            MaxDegreeOfParallelism = Concurrency, CancellationToken = cancellationToken,
        };
        await Parallel.ForAsync(0, domains.Length, parallel, async (index, stop) =>
            results[index] = _hasGivenUp ? null : await CheckAsync(store, domains[index], stop));
        foreach (var findings in results.OfType<List<Finding>>())
        {
            _checked++;
            _correct += findings.Count == 0 ? 1 : 0;
            report.Add(Name, findings);
        }
    }

    /// <returns>The domain's problems.</returns>
    private async Task<List<Finding>> CheckAsync(
        StoreInspection store, string domain, CancellationToken cancellationToken)
    {
        if ((await dns.ExchangersAsync(DomainName.ToAscii(domain), cancellationToken)).Status == DnsStatus.Unavailable)
        {
            if (Interlocked.Increment(ref _failuresInRow) >= FailuresMax)
            {
                _hasGivenUp = true;
            }

            return [Finding.Error(domain, "The DNS lookup of the domain failed.", ReverseDnsCheck.ResolverFix)];
        }

        Volatile.Write(ref _failuresInRow, 0);
        var chosen = await new DomainSettingStore(store).FindAsync(domain, cancellationToken);
        var keys = chosen.ToPublish(await store.ListKeysAsync(domain, cancellationToken));
        var name = DomainName.ToAscii(domain);
        var hosted = await store.ReadAsync(session => session.FindDomainAsync(domain), cancellationToken);
        var (tenant, rules) = await ReadRulesAsync(store, hosted, cancellationToken);
        var delegation = await new DnsPublishingStore(store).FindAsync(name, PublishedPart.Keys, cancellationToken);
        var hosts = _hosts.WithPoolsOf(domain, tenant, rules) with
        {
            StsId = _endpoints.StsPolicyOf(chosen.MtaStsMode).Id,
            Delegation = ExpectedRecords.DelegationOf(delegation, chosen),
        };
        var found = await _records.CheckAsync(domain, hosts, keys, cancellationToken);
        var records = found.For(hosted?.Routing ?? DomainRouting.Auto, hosts);
        var command = context.Hints.Command($"domain dns {domain}");
        List<Finding> findings = [.. records.Select(record => Judge(record, keys, command)).OfType<Finding>()];
        if (hosted is not null && await Gateways.JudgeAsync(hosted) is { } undeclared)
        {
            findings.Add(undeclared);
        }

        if (await IsMisroutedAsync(hosted))
        {
            findings.Add(Finding.Warning(
                domain, "The MX is elsewhere, but mail from other tenants and from the host is delivered here.",
                $"Switch all such domains: {context.Hints.Command("domain follow-mx")}\n"
                + $"Or keep this one: {context.Hints.Command($"domain routing {domain} local")}"));
        }

        if (keys.IsEmpty)
        {
            findings.Add(Finding.Warning(domain, "The domain has no DKIM key, so its mail is not signed.",
                $"Create the keys, publish their records, and run this again to start signing: {command}"));
        }
        else if (records.All(record => record.State == RecordState.Right || !IsNeededForSending(record, keys)))
        {
            await deliverability.JudgeDomainAsync(
                name, keys, pool => rules.PoolOf(tenant, name, pool == PoolKind.Forward), cancellationToken);
        }

        return findings;
    }

    private static bool IsNeededForSending(PublishedRecord record, ImmutableArray<SigningKey> keys) =>
        record.Purpose() is "SPF" or "DMARC"
        || keys.Any(key => key.IsActive && SigningKeys.RecordName(key) == record.Name);

    /// <summary>Returns the rules that choose the domain's pools. Without pools, they need no query.</summary>
    private async Task<(TenantId Tenant, SendingRules Rules)> ReadRulesAsync(
        StoreInspection store, DomainRecord? domain, CancellationToken cancellationToken)
    {
        if (_sending.Pools.Count == 0 || domain is null)
        {
            return (default, _sending);
        }

        var rules = await new SendingStore(store).WithTenantAsync(_sending, domain.Tenant, cancellationToken);
        return (domain.Tenant, rules);
    }

    private async Task<bool> IsMisroutedAsync(DomainRecord? domain) =>
        context.Options.Outbound.IsOn && domain is { Routing: DomainRouting.Unset, TenantLock: HostLock.None }
        && (await _locator.FindAsync(domain.Name)).Location == MxLocation.Elsewhere;

    /// <param name="command">The "domain dns" command for the domain, which activates its published keys.</param>
    private Finding? Judge(PublishedRecord record, ImmutableArray<SigningKey> keys, string command)
    {
        var subject = $"{record.Name} {record.Type}";
        var isIdleKey = keys.Any(key => !key.IsActive && SigningKeys.RecordName(key) == record.Name);
        switch (record.State)
        {
            case RecordState.Right when isIdleKey:
                return Finding.Warning(
                    subject, "The DKIM key is published but does not sign yet.", $"Activate it: {command}");
            case RecordState.Right when record.Warning is { } warning:
                return Finding.Warning(subject, warning, $"Shorten the record: {record.Found}");
            case RecordState.Right:
            case RecordState.Missing or RecordState.Unknown when record.IsOptional():
                return null;
            case RecordState.Unknown:
                return Finding.Warning(
                    subject, $"The record could not be checked. {record.Why}", ReverseDnsCheck.ResolverFix);
        }

        var isDmarc = record.Name.StartsWith("_dmarc.", StringComparison.Ordinal);
        var affectsMail = record.Type == "MX"
            || (context.Options.Outbound.IsOn && !isDmarc && IsNeededForSending(record, keys));
        return new(
            affectsMail ? FindingStatus.Error : FindingStatus.Warning, subject,
            record.State == RecordState.Missing
                ? $"The record is missing. {record.Why}" : $"{record.Why} Found: {record.Found}",
            $"Publish{(isIdleKey ? $" this record, then run \"{command}\"" : "")}:\n{record.ToZoneLines()}");
    }
}
