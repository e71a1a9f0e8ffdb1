using System.Collections.Immutable;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Policy;

namespace MailCluster.Remote.Signing;

// The records that lead mail clients and senders to the web listener.
public sealed partial class DomainRecords
{
    internal const string AutodiscoverService = "autodiscover";

    private const string StsLabel = "mta-sts";

    private static readonly (string Label, string Use)[] WebNames =
    [
        ("autoconfig", "Thunderbird and other mail clients find their settings at this name."),
        ("autodiscover", "Outlook finds its settings at this name."),
        (StsLabel, "Senders fetch the domain's MTA-STS policy from this name."),
    ];

    /// <summary>Finds an MX host of the domain that is not among the names. IsKnown is false if DNS fails.</summary>
    internal async ValueTask<(string? Host, bool IsKnown)> FindUnlistedExchangerAsync(
        string domain, ImmutableArray<string> names, CancellationToken cancellationToken)
    {
        var answer = await dns.ExchangersAsync(domain, cancellationToken).ConfigureAwait(false);
        var unlisted = answer.Records.IsDefault ? null : answer.Records.Select(static each => each.Host)
            .FirstOrDefault(host => host.Length > 0 && !names.Contains(host, StringComparer.OrdinalIgnoreCase));
        return (unlisted, answer.Status != DnsStatus.Unavailable);
    }

    /// <summary>Adds these records, and checks the MTA-STS record against the policy that this host serves.</summary>
    private async ValueTask AddWebAsync(
        ImmutableArray<PublishedRecord>.Builder records, string domain, MailHosts hosts, MailService web,
        CancellationToken cancellationToken)
    {
        ImmutableArray<string> names = [web.Host!];
        var (ours, _) = await AddressesAsync(names, cancellationToken).ConfigureAwait(false);
        records.Add(await ServiceAsync(domain, web, names, ours, cancellationToken).ConfigureAwait(false));
        var policyHost = RecordState.Right;
        foreach (var (label, use) in WebNames.Where(one => $"{one.Label}.{domain}" != web.Host))
        {
            var name = $"{label}.{domain}";
            var (found, areKnown) = await AddressesAsync([name], cancellationToken).ConfigureAwait(false);

            // An address record is as good as a CNAME, and is all that a DNS provider that flattens them returns.
            var record = new PublishedRecord(
                name, "CNAME", $"{web.Host}.", string.Join(" | ", found), RecordState.Right, use);
            records.Add(found.Any(ours.Contains) ? record
                : !areKnown ? Unknown(record)
                : found.IsEmpty ? record with { State = RecordState.Missing, Why = $"Optional. {use}" }
                : ours.IsEmpty ? Unknown(record) with { Why = $"Cannot check it: {web.Host} does not resolve." }
                : record with { State = RecordState.Different, Why = "The name points to another server." });
            policyHost = label == StsLabel ? records[^1].State : policyHost;
        }

        var at = records.IndexOf(records.First(record => record.Name == $"_mta-sts.{domain}"));
        records[at] = await StsAsync(records[at], domain, hosts, policyHost, cancellationToken).ConfigureAwait(false);
    }

    /// <param name="policyHost">The state of the name from which senders fetch the policy.</param>
    private async ValueTask<PublishedRecord> StsAsync(
        PublishedRecord record, string domain, MailHosts hosts, RecordState policyHost,
        CancellationToken cancellationToken)
    {
        record = record with { Wanted = $"v=STSv1; id={hosts.StsId}" };
        if (record.State != RecordState.Right || policyHost != RecordState.Right)
        {
            // The domain may have its policy served elsewhere, under an id of its own.
            return record;
        }

        var why = StsPolicy.IdOf([record.Found]) != hosts.StsId
            ? "The id is not that of the current policy, so senders may keep an older one."
            : await FindUnlistedExchangerAsync(domain, hosts.Names, cancellationToken).ConfigureAwait(false)
                is ({ } mx, _)
                ? $"The policy does not list the MX host {mx}. In enforce mode, senders do not deliver to it."
                : null;
        return why is null ? record with { Why = "Senders use the MTA-STS policy that this server provides." }
            : record with { State = RecordState.Different, Why = why };
    }
}
