using System.Text;
using MailCluster.Actors.Feedback;
using MailCluster.Admin.Operations;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Origin;
using MailCluster.Remote.SenderChecks;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Outbound.Feedback;

namespace MailCluster.Admin.Outbound.Feedback;

/// <summary>The addresses that a domain has published for its reports.</summary>
/// <param name="Record">The domain's DMARC record. Null for TLS reports.</param>
internal sealed record ReportRequest(List<string> Addresses, DmarcRecord? Record);

/// <summary>Looks up the addresses to which a report may be sent.</summary>
internal sealed class ReportAddresses(IDnsLookup dns, ReportCountStore store)
{
    /// <summary>Further addresses of one record get no report.</summary>
    private const int AddressesMax = 2;

    /// <returns>Null if DNS does not answer now.</returns>
    public async Task<ReportRequest?> FindAsync(OwedReport report, CancellationToken cancellationToken)
    {
        var isTls = report.Kind == ReportKind.Tls;
        var answer = await dns.TextsAsync((isTls ? "_smtp._tls." : "_dmarc.") + report.Domain, cancellationToken);
        var texts = answer.Status == DnsStatus.Found ? answer.Records : [];
        var request = new ReportRequest([], isTls ? null : DmarcRecord.Single(texts));
        var list = !isTls ? request.Record?.Addresses
            : texts.RemoveAll(static text => !TagList.IsOf(text, "TLSRPTv1")) is [var only] ? TagList.Find(only, "rua")
            : null;
        var named = (list ?? "").Split(',').Select(AddressOf).OfType<string>().Distinct();
        foreach (var address in named.Take(AddressesMax))
        {
            switch (isTls ? true : await AcceptsAsync(report.Domain, address, cancellationToken))
            {
                case null:
                    return null;
                case true when !await store.HasRefusedAsync(address, cancellationToken):
                    request.Addresses.Add(address);
                    break;
            }
        }

        return answer.Status == DnsStatus.Unavailable ? null : request;
    }

    /// <summary>Reads a mailto URI, without the size limit that older records append after "!".</summary>
    private static string? AddressOf(string uri) =>
        uri.Trim().Split('!', '?')[0].Split(':', 2) is [var scheme, var escaped]
        && scheme.Equals("mailto", StringComparison.OrdinalIgnoreCase)
        && Uri.UnescapeDataString(escaped) is var address && Ascii.IsValid(address)
        && MailAddressText.TrySplitNew(address, false, out _, out _, out _) ? address : null;

    /// <summary>
    /// An address outside the domain must agree in DNS to get its reports (RFC 7489 §7.1). Otherwise any domain could
    /// have reports sent to a victim. Returns null if DNS does not answer.
    /// </summary>
    private async Task<bool?> AcceptsAsync(string domain, string address, CancellationToken cancellationToken)
    {
        var host = DomainName.ToAscii(address[(address.LastIndexOf('@') + 1)..]);
        var shares = await new DmarcCheck(dns).SharesOrganizationAsync(domain, host, cancellationToken);
        if (shares is not false)
        {
            return shares;
        }

        var answer = await dns.TextsAsync($"{domain}._report._dmarc.{host}", cancellationToken);
        return answer.Status == DnsStatus.Unavailable ? null
            : answer.Status == DnsStatus.Found && answer.Records.Any(static text => TagList.IsOf(text, "DMARC1"));
    }
}
