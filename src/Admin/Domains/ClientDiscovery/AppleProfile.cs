using System.Security.Cryptography;
using System.Text;
using System.Xml.Linq;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Domains.ClientDiscovery;

/// <summary>A configuration profile for mail, calendars and contacts. It contains no password.</summary>
internal static class AppleProfile
{
    public const string Path = "/mail/profile.mobileconfig";

    /// <summary>Returns null unless there is a server for each direction, which the payload requires.</summary>
    public static XDocument? Of(ClientAddress address, PublicEndpoints endpoints)
    {
        var servers = endpoints.Servers;
        if (servers.FirstOrDefault(static server => server.Protocol != ClientProtocol.Smtp) is not { } incoming
            || servers.FirstOrDefault(static server => server.Protocol == ClientProtocol.Smtp) is not { } outgoing)
        {
            return null;
        }

        (string, object)[] name = address.Name is null ? [] : [("EmailAccountName", address.Name)];
        var account = Dictionary(
        [
            .. Payload("com.apple.mail.managed", address),
            ("EmailAccountDescription", address.Address),
            .. name,
            ("EmailAccountType", incoming.Protocol == ClientProtocol.Imap ? "EmailTypeIMAP" : "EmailTypePOP"),
            ("EmailAddress", address.Address),
            .. Server("Incoming", incoming, address),
            .. Server("Outgoing", outgoing, address),
            ("OutgoingPasswordSameAsIncomingPassword", true),
        ]);
        var payloads = new XElement(
            "array", account, DavAccount("CalDAV", address, endpoints), DavAccount("CardDAV", address, endpoints));
        return new(
            new XDocumentType(
                "plist", "-//Apple//DTD PLIST 1.0//EN", "http://www.apple.com/DTDs/PropertyList-1.0.dtd", null),
            new XElement(
                "plist", new XAttribute("version", "1.0"),
                Dictionary([.. Payload("Configuration", address), ("PayloadContent", payloads)])));
    }

    /// <summary>The payloads "com.apple.caldav.account" and "com.apple.carddav.account" differ in a prefix.</summary>
    private static XElement? DavAccount(string protocol, ClientAddress address, PublicEndpoints endpoints) =>
        endpoints.DavUrl is null ? null : Dictionary(
        [
            .. Payload($"com.apple.{protocol.ToLowerInvariant()}.account", address),
            ($"{protocol}AccountDescription", address.Address),
            ($"{protocol}HostName", endpoints.WebHostName!),
            ($"{protocol}Port", endpoints.WebPort),
            ($"{protocol}UseSSL", true),
            ($"{protocol}Username", address.Login),
            ($"{protocol}PrincipalURL", $"/dav/principals/{PublicEndpoints.Segment(address.Login)}/"),
        ]);

    /// <summary>
    /// The identifiers depend on the address. So a profile replaces an earlier one for the same account, but no other.
    /// </summary>
    private static (string, object)[] Payload(string type, ClientAddress address)
    {
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes($"{type} {DomainName.FoldAddress(address.Address)}"));

        // The version and variant of a UUID that is derived from a name with SHA-256 (RFC 9562 §5.8).
        (hash[6], hash[8]) = ((byte)((hash[6] & 0x0F) | 0x80), (byte)((hash[8] & 0x3F) | 0x80));
        var id = new Guid(hash.AsSpan(0, 16), bigEndian: true).ToString().ToUpperInvariant();
        return
        [
            ("PayloadType", type), ("PayloadVersion", 1), ("PayloadUUID", id),
            ("PayloadIdentifier", $"{string.Join('.', address.Domain.Split('.').Reverse())}.mail.{id}"),
            ("PayloadDisplayName", address.Address),
        ];
    }

    private static (string, object)[] Server(string direction, ClientServer server, ClientAddress address) =>
    [
        ($"{direction}MailServerHostName", server.HostName),
        ($"{direction}MailServerPortNumber", server.Port),
        ($"{direction}MailServerUseSSL", server.Tls != ClientTls.None),
        ($"{direction}MailServerAuthentication", "EmailAuthPassword"),
        ($"{direction}MailServerUsername", address.Login),
    ];

    private static XElement Dictionary((string Key, object Value)[] entries) => new(
        "dict",
        entries.SelectMany(static entry => new[]
        {
            new XElement("key", entry.Key),
            entry.Value switch
            {
                XElement element => element,
                bool flag => new XElement(flag ? "true" : "false"),
                int number => new XElement("integer", number),
                var text => new XElement("string", text),
            },
        }));
}
