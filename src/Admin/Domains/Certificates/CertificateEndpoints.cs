using System.ComponentModel;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Domains.Certificates;

/// <summary>The routes of <see cref="CertificateOperations"/>.</summary>
internal static class CertificateEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Certificates");
        api.MapGet("/certificates",
                ([Description("Lists only certificates that are missing, expired or failing")] bool? stuck,
                    [AsParameters] PageRequest page, Caller caller, CertificateOperations certificates,
                    CancellationToken cancel) =>
                    certificates.ListAsync(caller, null, stuck ?? false, page, cancel).OkAsync())
            .Describe("listCertificates", "Lists the certificates from the ACME CA, with the state of each name");
        api.MapGet("/certificates/{domain}",
                (string domain, Caller caller, CertificateOperations certificates, CancellationToken cancel) =>
                    certificates.ListAsync(caller, domain, onlyStuck: false, default, cancel).OkAsync())
            .Describe("getCertificate", "Shows the certificate of a domain or of one of the host's names", 404);
        api.MapPost("/certificates/{domain}/renew",
                (string domain, Caller caller, CertificateOperations certificates, CancellationToken cancel) =>
                    certificates.RenewAsync(caller, domain, cancel).NoContentAsync())
            .Describe("renewCertificate", "Orders a new certificate for a domain or one of the host's names", 404, 409)
            .WithDescription(
                "The order runs in the background. A tenant's administrator can request one a day for each domain, or "
                + "one an hour after a failure.");
    }
}
