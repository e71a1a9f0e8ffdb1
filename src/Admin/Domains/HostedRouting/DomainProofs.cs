using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>Finds out whether a tenant owns the name of its domain.</summary>
internal sealed class DomainProofs(DnsPublishingStore proofs, DomainRecords records, MailHosts hosts)
{
    /// <summary>The length of the proof of a claim.</summary>
    private const int ProofBytes = 16;

    /// <summary>Returns whether the domain's claim was activated by its TXT record, for the present tenant.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> WasProvedAsync(DomainRecord domain, CancellationToken cancel) =>
        await proofs.FindAsync(DomainName.ToAscii(domain.Name), PublishedPart.Zone, cancel) is { Proof: not null };

    /// <summary>A domain that the host has added without a proof can get one now. The refusal says how.</summary>
    public async Task<Refusal?> RequireAsync(DomainRecord domain, CancellationToken cancel)
    {
        if (await WasProvedAsync(domain, cancel))
        {
            return null;
        }

        var name = DomainClaim.ProofName(DomainName.ToAscii(domain.Name));
        var text = DomainClaim.ProofText(ProofOf(domain));
        return await records.HasTextAsync(name, text, cancel) switch
        {
            true => null,
            false => Refusal.Conflict(
                "The domain is not proved",
                $"Publish a TXT record at {name} with the text \"{text}\", and try again. Or ask the host to set the "
                + "routing."),
            null => new(RefusalKind.Unavailable, "DNS did not answer", $"{name} could not be looked up. Try again."),
        };
    }

    /// <summary>The value need not be secret. It only must differ from that of any other tenant or host.</summary>
    private string ProofOf(DomainRecord domain)
    {
        var owner = FormattableString.Invariant($"{hosts.Names[0]} {domain.Tenant.Value} {domain.Id.Value}");
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(owner)), 0, ProofBytes);
    }
}
