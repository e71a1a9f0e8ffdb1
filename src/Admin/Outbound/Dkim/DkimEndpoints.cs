using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Outbound.Dkim;

/// <summary>The routes of <see cref="DkimOperations"/>.</summary>
internal static class DkimEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Domains");
        api.MapPut("/domains/{domain}/keys/{selector}",
                (string domain, string selector, DkimKeyImport key, Caller caller, DkimOperations dkim,
                    CancellationToken cancel) => dkim.ImportAsync(caller, domain, selector, key, cancel).OkAsync())
            .Describe("importSigningKey", "Imports a DKIM key, which signs once its record is published", 404, 409)
            .WritesBack(Permission.ChangeTenant, "next");
        api.MapGet("/domains/{domain}/dkim",
                (string domain, Caller caller, DkimOperations dkim, CancellationToken cancel) =>
                    dkim.GetSettingsAsync(caller, domain, cancel).OkAsync())
            .Describe("getDkimSettings", "Shows a domain's DKIM algorithms and rotation schedule", 404);
        api.MapPut("/domains/{domain}/dkim",
                (string domain, DkimSettings settings, Caller caller, DkimOperations dkim, CancellationToken cancel) =>
                    dkim.SetSettingsAsync(caller, domain, settings, cancel).OkAsync())
            .Describe("setDkimSettings", "Sets a domain's DKIM algorithms and rotation schedule", 404)
            .WithDescription("An algorithm that is no longer chosen keeps signing until a key of a chosen one signs.")
            .WritesBack(new WriteBackRule(Permission.ChangeTenant) { Marker = "domain", OmittedMeansNull = true });
    }
}
