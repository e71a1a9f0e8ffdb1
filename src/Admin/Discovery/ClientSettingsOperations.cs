using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Discovery;

/// <summary>Lists what a user enters into a mail client.</summary>
internal sealed class ClientSettingsOperations(CallerDirectory lookup, PublicEndpoints endpoints)
{
    public Task<Outcome<ClientSettingsView>> GetAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken).SelectAsync(account =>
        {
            var name = account.DisplayName is null ? "" : $"&name={Uri.EscapeDataString(account.DisplayName)}";
            var path = endpoints.WebOrigin is not null && ClientAddress.Parse(account.Address) is { } parsed
                && AppleProfile.Of(parsed, endpoints) is not null
                ? $"{AppleProfile.Path}?emailaddress={Uri.EscapeDataString(account.Address)}{name}" : null;
            return new ClientSettingsView(
                account.Address, [.. endpoints.Servers.Select(View)], path,
                path is null ? null : endpoints.WebOrigin + path, endpoints.DavUrl, endpoints.JmapUrl);
        });

    private static ClientServerView View(ClientServer server) => new(
        server.Protocol.ToString().ToUpperInvariant(), server.HostName, server.Port,
        server.Tls switch { ClientTls.Implicit => "SSL/TLS", ClientTls.StartTls => "STARTTLS", _ => "none" });
}
