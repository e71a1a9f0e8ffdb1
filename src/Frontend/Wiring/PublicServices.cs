using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Feedback;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Frontend.Options;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Wiring;

/// <summary>Derives the host's public names and ports from its listeners and the Discovery section.</summary>
internal static class PublicServices
{
    public static void AddDiscovery(this IServiceCollection services, MailClusterOptions options)
    {
        services.AddSingleton(_ => Of(options));
        if (!options.Web.Bindings.IsEmpty)
        {
            services.AddSingleton(DiscoveryHandler.Area).AddSingleton<DiscoveryHandler>().AddSingleton<HostedDomains>();
        }
    }

    public static PublicEndpoints Of(MailClusterOptions options)
    {
        var discovery = options.Discovery;
        ImmutableArray<string> exchangers = options.Outbound.Exchangers.IsEmpty
            ? [RemoteMail.HostNameOf(options)] : [.. options.Outbound.Exchangers.Select(DomainName.ToAscii)];
        string HostOf(PublicServiceOptions service) =>
            DomainName.ToAscii(service.HostName ?? discovery.HostName ?? exchangers[0]);
        IEnumerable<ClientServer> Servers(
            ClientProtocol protocol, IEnumerable<(ImmutableArray<IPEndPoint>, BindingTls)> listeners) =>
            ServersOf(protocol, HostOf(SettingsOf(protocol, discovery)), SettingsOf(protocol, discovery), listeners);
        return new(
            [
                .. Servers(ClientProtocol.Imap, options.Imap.Bindings.Select(static one => (one.Endpoints, one.Tls))),
                .. Servers(ClientProtocol.Pop3, options.Pop3.Bindings.Select(static one => (one.Endpoints, one.Tls))),
                .. Servers(ClientProtocol.Smtp, options.Smtp.Bindings
                    .Where(static one => one.Role == SmtpRole.Submission)
                    .Select(static one => (one.Endpoints, one.Tls))),
            ],
            options.Web.Bindings.All(static one => one.RedirectToHttps) ? null : HostOf(discovery.Web),
            discovery.Web.Port ?? 443, exchangers, discovery.MtaStsMode, discovery.MtaStsMaxAge)
        {
            ServesDav = options.Dav.Enabled,
            ServesJmap = options.Jmap.Enabled,
            ResolvesAliases = discovery.ResolveAliases,
            ShowsNames = discovery.ShowNames,
            OtherNames =
            [
                .. options.Acme.Names.Append(options.Node.Name).Append(RemoteMail.HostNameOf(options))
                    .Select(AcmeOptions.Normalized),
            ],
        };
    }

    /// <summary>
    /// The hosts and services that the DNS records of hosted domains should name. SRV records announce only implicit
    /// TLS, as RFC 8314 recommends, and name the standard port unless another one is set.
    /// </summary>
    public static MailHosts HostsOf(MailClusterOptions options)
    {
        var endpoints = Of(options);
        (ClientProtocol Protocol, string Name)[] names =
            [(ClientProtocol.Smtp, "submissions"), (ClientProtocol.Imap, "imaps"), (ClientProtocol.Pop3, "pop3s")];
        return new(endpoints.Exchangers, [])
        {
            Services =
            [
                .. from name in names
                   from server in endpoints.Servers
                   where server.Protocol == name.Protocol && server.Tls == ClientTls.Implicit
                   let port = SettingsOf(server.Protocol, options.Discovery).Port
                   select new MailService(name.Name, port ?? StandardPort(server.Protocol, server.Tls))
                   {
                       Host = server.HostName,
                   },

                // RFC 6764 §3 and RFC 8620 §2.2. Without a TXT record, clients start at the well-known paths.
                .. from name in (string[])["caldavs", "carddavs", "jmap"]
                   where (name == "jmap" ? endpoints.JmapUrl : endpoints.DavUrl) is not null
                   select new MailService(name, endpoints.WebPort) { Host = endpoints.WebHostName },
            ],
            Web = endpoints.WebHostName is { } web
                ? new MailService(DomainRecords.AutodiscoverService, endpoints.WebPort) { Host = web } : null,
            ReportsTo = options.Reports.Reads ? ReportOptions.LocalPart : AddressName.Postmaster,
            StsId = endpoints.StsPolicyOf(null).Id,
        };
    }

    private static PublicServiceOptions SettingsOf(ClientProtocol protocol, DiscoveryOptions options) =>
        protocol switch
        {
            ClientProtocol.Imap => options.Imap,
            ClientProtocol.Pop3 => options.Pop3,
            _ => options.Submission,
        };

    /// <summary>Announces one listener for each kind of TLS, and one without TLS only if there is no other.</summary>
    private static IEnumerable<ClientServer> ServersOf(
        ClientProtocol protocol, string host, PublicServiceOptions settings,
        IEnumerable<(ImmutableArray<IPEndPoint> Endpoints, BindingTls Tls)> listeners)
    {
        var own = listeners.OrderBy(static one => one.Endpoints.All(static at => IPAddress.IsLoopback(at.Address)))
            .Select(one => (one.Endpoints[0].Port, Tls: TlsOf(one.Tls)))
            .Select(one => new ClientServer(
                protocol, host, one.Port == 0 ? StandardPort(protocol, one.Tls) : one.Port, one.Tls))
            .DistinctBy(static server => server.Tls).OrderBy(static server => server.Tls).ToList();
        if (settings is { Port: null, Tls: PublicTls.Auto })
        {
            return own.Where(server => server.Tls != ClientTls.None || own.Count == 1);
        }

        var tls = settings switch
        {
            { Tls: PublicTls.Implicit } => ClientTls.Implicit,
            { Tls: PublicTls.None } => ClientTls.None,
            { Tls: PublicTls.StartTls } or { Port: 25 or 110 or 143 or 587 } => ClientTls.StartTls,
            _ when settings.Port == StandardPort(protocol, ClientTls.Implicit) => ClientTls.Implicit,
            _ => (own.Find(server => server.Port == settings.Port) ?? own.FirstOrDefault())?.Tls ?? ClientTls.Implicit,
        };
        var port = settings.Port ?? own.Find(server => server.Tls == tls)?.Port ?? StandardPort(protocol, tls);
        return [new(protocol, host, port, tls)];
    }

    private static ClientTls TlsOf(BindingTls tls) => tls switch
    {
        BindingTls.Implicit => ClientTls.Implicit,
        BindingTls.StartTls => ClientTls.StartTls,
        _ => ClientTls.None,
    };

    private static int StandardPort(ClientProtocol protocol, ClientTls tls) => protocol switch
    {
        ClientProtocol.Imap => tls == ClientTls.Implicit ? 993 : 143,
        ClientProtocol.Pop3 => tls == ClientTls.Implicit ? 995 : 110,
        _ => tls == ClientTls.Implicit ? 465 : 587,
    };
}
