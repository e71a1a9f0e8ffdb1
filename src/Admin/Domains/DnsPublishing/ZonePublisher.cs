using System.Net;
using System.Net.Sockets;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Publishing;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DnsPublishing;

/// <summary>A comparison of a zone with the records that one part of a domain should have in it.</summary>
internal sealed record ZoneComparison(
    ZoneClient Client, Publishing Part, HashSet<RecordName> Wanted, Dictionary<RecordName, PresentRecords> Present,
    List<ZoneChange> Changes);

/// <summary>
/// Brings a domain's records on the host's name server up to date. The caller has checked that it may. The methods
/// throw <see cref="NameServerException"/> if the server fails.
/// </summary>
internal sealed class ZonePublisher(
    DnsPublishingStore store, ExpectedRecords expected, ISigningKeyStore keys, MailHosts hosts, IDnsLookup dns,
    TimeProvider time)
{
    private const int DnsPort = 53;

    /// <summary>Returns an address as host:port, or null if it is not valid.</summary>
    public static string? WithPort(string address)
    {
        var bracketed = IPAddress.TryParse(address, out var literal) && !address.Contains('[')
            ? new IPEndPoint(literal, DnsPort).ToString()
            : address;
        string[] candidates = [bracketed, $"{address}:{DnsPort}"];
        return Array.Find(candidates, static text => HostAndPort.TryParse(text, out _, out _));
    }

    /// <summary>Throws unless the server would take an update below a name. It changes nothing.</summary>
    public async Task TestAsync(NameServerSettings server, string name, CancellationToken cancellationToken)
    {
        var client = await OpenAsync(server, name, cancellationToken);
        _ = await client.ReadAsync(new(name, "TXT"), cancellationToken);
    }

    /// <param name="consent">The <see cref="RecordGroup"/>s that an administrator has asked to replace.</param>
    public async Task<ZoneComparison> CompareAsync(
        NameServerSettings server, DomainRecord domain, Publishing part, IReadOnlyCollection<string> consent,
        CancellationToken cancellationToken)
    {
        var client = await OpenAsync(server, part.Target ?? part.Domain, cancellationToken);
        var records = await ListWantedAsync(domain, part, cancellationToken);
        var written = WrittenRecords.Parse(part.Written);
        HashSet<RecordName> wanted = [.. records.Select(ZonePlan.NameOf)];
        Dictionary<RecordName, PresentRecords> present = [];
        foreach (var name in wanted.Union(written.Select(static one => one.Record)))
        {
            present[name] = await client.ReadAsync(name, cancellationToken);
        }

        if (part.Target is null)
        {
            // Only DKIM records are unique. The next owner's zone may have the same MX, SPF and DMARC records.
            var hasOurKeys = written.Any(one => HasKey(one.Record, one.Value))
                || records.Any(record => HasKey(ZonePlan.NameOf(record), record.Wanted));
            await CheckZoneAsync(client, part, needsProof: !hasOurKeys || consent.Count > 0, cancellationToken);
        }

        // Everything below the target is ours, also if a restored database does not know it.
        var plan = new ZonePlan(present, written, part.Target is null ? consent : [RecordGroup.Dkim]);
        var selectors = (await keys.ListAsync(part.Domain, cancellationToken)).Select(static key => key.Selector);
        return new(client, part, wanted, present, plan.Make(records, [.. selectors], time.GetUtcNow()));

        bool HasKey(RecordName name, string value) => name.Selector is not null && present[name].Values.Contains(value);
    }

    /// <summary>Makes the changes that have no obstacle, and returns them.</summary>
    public async Task<List<ZoneChange>> ApplyAsync(ZoneComparison comparison, CancellationToken cancellationToken)
    {
        var changes = comparison.Changes.FindAll(static change => change.Obstacle is null);
        List<ZoneChange> applied = [];
        var part = await SavePresentAsync(comparison.Part);

        // The keys go first and by themselves, so that a policy that refuses another record cannot stop a rotation.
        var updates = changes.GroupBy(static change => change.Record.Selector is null).OrderBy(static one => one.Key);
        foreach (var update in updates)
        {
            var planned = WrittenRecords.Before(WrittenRecords.Parse(part.Written), update);
            part = await SaveAsync(part, planned, cancellationToken);
            await comparison.Client.ApplyAsync(update, cancellationToken);
            applied.AddRange(update);
            part = await SavePresentAsync(part);
        }

        return changes;

        // This also notes since when the zone has a key, from which the wait before signing counts.
        Task<Publishing> SavePresentAsync(Publishing saved)
        {
            var kept = WrittenRecords.After(
                WrittenRecords.Parse(saved.Written), comparison.Present, applied, comparison.Wanted, time.GetUtcNow());
            return SaveAsync(saved, kept, cancellationToken);
        }
    }

    /// <param name="needsProof">The name may have got another owner since the tenant has proved it.</param>
    private static async Task CheckZoneAsync(
        ZoneClient client, Publishing part, bool needsProof, CancellationToken cancellationToken)
    {
        if (needsProof && part.HostChoice != true)
        {
            var name = DomainClaim.ProofName(part.Domain);
            var found = await client.ReadAsync(new(name, "TXT"), cancellationToken);
            if (part.Proof is null || !found.Values.Contains(DomainClaim.ProofText(part.Proof)))
            {
                throw new NameServerException(
                    $"The zone lacks the TXT record {name} with which the tenant has proved the domain. Publish it "
                    + "again, or ask the host to turn publishing on.");
            }
        }

        if (await client.IsOnlyWildcardAsync(part.Domain, cancellationToken))
        {
            throw new NameServerException(
                $"Only a wildcard answers for {part.Domain}, and any new record would end that. Give the name records "
                + "of its own first.");
        }
    }

    private async Task<Publishing> SaveAsync(
        Publishing part, WrittenRecord[] records, CancellationToken cancellationToken)
    {
        var written = WrittenRecords.Write(records);
        if (written != part.Written && !await store.TrySetWrittenAsync(part, written, cancellationToken))
        {
            throw new NameServerException($"Another update of {part.Domain} ran at the same time. Try again.");
        }

        return part with { Written = written };
    }

    private async Task<List<PublishedRecord>> ListWantedAsync(
        DomainRecord domain, Publishing part, CancellationToken cancellationToken)
    {
        if (part.Target is null)
        {
            // The MX of a remote domain must not count as right, or records would be added that suit only this host.
            var judged = domain.Routing == DomainRouting.Remote ? domain with { Routing = DomainRouting.Auto } : domain;
            var records = await expected.CheckAsync(judged, cancellationToken);

            // Without a web listener, no policy would belong to an MTA-STS record.
            return [.. records.Where(record => hosts.Web is not null || !record.IsMtaSts())];
        }

        var delegation = new KeyDelegation(part.Target, []);
        var stored = await keys.ListAsync(part.Domain, cancellationToken);
        return
        [
            .. stored.Where(KeyDelegation.Covers).Select(key => new PublishedRecord(
                delegation.NameOf(key.Selector), "TXT", SigningKeys.RecordText(key), "", RecordState.Missing, "")),
        ];
    }

    private async Task<ZoneClient> OpenAsync(
        NameServerSettings server, string name, CancellationToken cancellationToken)
    {
        _ = HostAndPort.TryParse(server.Address, out var host, out var port);
        var key = new TsigKey(server.KeyName, server.Algorithm, Convert.ToBase64String(server.Secret));
        var client = new ZoneClient(new(await ResolveAsync(host, cancellationToken), port), key);
        await client.OpenAsync(name, cancellationToken);
        return client;
    }

    private async Task<IPAddress> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        if (IPAddress.TryParse(host, out var literal))
        {
            return literal;
        }

        foreach (var family in (AddressFamily[])[AddressFamily.InterNetwork, AddressFamily.InterNetworkV6])
        {
            if ((await dns.AddressesAsync(host, family, cancellationToken)).Records is [var address, ..])
            {
                return address;
            }
        }

        throw new NameServerException($"The name server {host} has no address in DNS.") { AffectsAll = true };
    }
}
