using System.Xml.Linq;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Admin;

/// <summary>Thunderbird's "config-v1.1.xml" (draft-ietf-mailmaint-autoconfig).</summary>
internal static class AutoconfigDocument
{
    /// <summary>The client fills in the address, so the document is the same for every user of a domain.</summary>
    /// <param name="domain">With A-labels.</param>
    public static XDocument Of(string domain, PublicEndpoints endpoints) => new(
        new XElement(
            "clientConfig", new XAttribute("version", "1.1"),
            new XElement(
                "emailProvider", new XAttribute("id", domain), new XElement("domain", domain),
                new XElement("displayName", DomainName.ToUnicode(domain)),
                new XElement("displayShortName", DomainName.ToUnicode(domain)),
                endpoints.Servers.Select(ServerOf)),
            DavServer("addressBook", "carddav", endpoints.DavUrl), DavServer("calendar", "caldav", endpoints.DavUrl)));

    private static XElement? DavServer(string element, string type, string? url) => url is null ? null : new(
        element, new XAttribute("type", type), new XElement("username", "%EMAILADDRESS%"),
        new XElement("authentication", "http-basic"), new XElement("serverURL", url));

    private static XElement ServerOf(ClientServer server) => new(
        server.Protocol == ClientProtocol.Smtp ? "outgoingServer" : "incomingServer",
        new XAttribute("type", server.Protocol.ToString().ToLowerInvariant()),
        new XElement("hostname", server.HostName),
        new XElement("port", server.Port),
        new XElement(
            "socketType",
            server.Tls switch { ClientTls.Implicit => "SSL", ClientTls.StartTls => "STARTTLS", _ => "plain" }),
        new XElement("username", "%EMAILADDRESS%"),
        new XElement("authentication", "password-cleartext"));
}
