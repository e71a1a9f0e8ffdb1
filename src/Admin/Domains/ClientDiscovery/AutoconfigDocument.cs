using System.Xml.Linq;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Domains.ClientDiscovery;

/// <summary>Thunderbird's "config-v1.1.xml" (draft-ietf-mailmaint-autoconfig).</summary>
internal static class AutoconfigDocument
{
    /// <summary>The client replaces this with the address that the user has entered.</summary>
    public const string OwnAddress = "%EMAILADDRESS%";

    /// <param name="domain">With A-labels.</param>
    public static XDocument Of(string domain, string login, PublicEndpoints endpoints) => new(
        new XElement(
            "clientConfig", new XAttribute("version", "1.1"),
            new XElement(
                "emailProvider", new XAttribute("id", domain), new XElement("domain", domain),
                new XElement("displayName", DomainName.ToUnicode(domain)),
                new XElement("displayShortName", DomainName.ToUnicode(domain)),
                endpoints.Servers.Select(server => ServerOf(server, login))),
            DavServer("addressBook", "carddav", endpoints.DavUrl, login),
            DavServer("calendar", "caldav", endpoints.DavUrl, login)));

    private static XElement? DavServer(string element, string type, string? url, string login) =>
        url is null ? null : new(
            element, new XAttribute("type", type), new XElement("username", login),
            new XElement("authentication", "http-basic"), new XElement("serverURL", url));

    private static XElement ServerOf(ClientServer server, string login) => new(
        server.Protocol == ClientProtocol.Smtp ? "outgoingServer" : "incomingServer",
        new XAttribute("type", server.Protocol.ToString().ToLowerInvariant()),
        new XElement("hostname", server.HostName),
        new XElement("port", server.Port),
        new XElement(
            "socketType",
            server.Tls switch { ClientTls.Implicit => "SSL", ClientTls.StartTls => "STARTTLS", _ => "plain" }),
        new XElement("username", login),
        new XElement("authentication", "password-cleartext"));
}
