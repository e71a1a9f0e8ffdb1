using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.ClientDiscovery;

/// <summary>Lists what a user enters into a mail client.</summary>
internal sealed class ClientSettingsOperations(
    CallerDirectory lookup, PublicEndpoints all, DomainSettingStore settings)
{
    public Task<Outcome<ClientSettingsView>> GetAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken)
            .RunAsync<ClientSettingsView>(async account =>
            {
                var endpoints = all.Without(account.SwitchedOff);
                var hasProfile = endpoints.WebOrigin is not null && ClientAddress.Parse(account.Address) is { } parsed
                    && AppleProfile.Of(parsed, endpoints) is not null;
                var ofTenant = await settings.FindOffAsync(account.Tenant, cancellationToken);
                var path = hasProfile ? ProfilePathOf(account, ofTenant) : null;
                return new ClientSettingsView(
                    account.Address, [.. endpoints.Servers.Select(View)], path,
                    path is null ? null : endpoints.WebOrigin + path, endpoints.DavUrl, endpoints.JmapUrl);
            });

    private static string ProfilePathOf(AccountRecord account, UserSwitches ofTenant)
    {
        var name = account.DisplayName is null ? "" : $"&name={Uri.EscapeDataString(account.DisplayName)}";
        var off = account.SwitchedOff == ofTenant ? "" : $"&off={account.SwitchedOff:D}";
        return $"{AppleProfile.Path}?emailaddress={Uri.EscapeDataString(account.Address)}{name}{off}";
    }

    private static ClientServerView View(ClientServer server) => new(
        server.Protocol.ToString().ToUpperInvariant(), server.HostName, server.Port,
        server.Tls switch { ClientTls.Implicit => "SSL/TLS", ClientTls.StartTls => "STARTTLS", _ => "none" });
}
