using System.Globalization;
using System.Xml;
using System.Xml.Linq;

namespace MailCluster.Admin.Domains.ClientDiscovery;

/// <summary>The two values of an Autodiscover request. Either may be missing.</summary>
internal sealed record AutodiscoverRequest(string? Address, string? ResponseSchema);

/// <summary>Reads Outlook's Autodiscover requests and writes the responses (MS-OXDSCLI §2.2).</summary>
internal static class AutodiscoverDocument
{
    public const int UnknownAddress = 500;
    public const int InvalidRequest = 600;
    public const int UnknownSchema = 601;

    private static readonly XNamespace Root = "http://schemas.microsoft.com/exchange/autodiscover/responseschema/2006";

    private static readonly XNamespace Outlook =
        "http://schemas.microsoft.com/exchange/autodiscover/outlook/responseschema/2006a";

    private static readonly XmlReaderSettings Reading = new()
    {
        Async = true, DtdProcessing = DtdProcessing.Prohibit, XmlResolver = null,
    };

    /// <summary>Namespaces and letter case are ignored, because clients differ in both.</summary>
    /// <returns>Null unless the body is well-formed XML without a DTD, and so without entities.</returns>
    public static async Task<AutodiscoverRequest?> ReadAsync(Stream body)
    {
        var request = new AutodiscoverRequest(null, null);
        try
        {
            using var reader = XmlReader.Create(body, Reading);
            while (!reader.EOF)
            {
                var name = reader.NodeType == XmlNodeType.Element ? reader.LocalName.ToUpperInvariant() : "";
                if (name is "EMAILADDRESS" or "ACCEPTABLERESPONSESCHEMA")
                {
                    var value = (await reader.ReadElementContentAsStringAsync()).Trim();
                    request = name == "EMAILADDRESS"
                        ? request with { Address = value } : request with { ResponseSchema = value };
                }
                else
                {
                    _ = await reader.ReadAsync();
                }
            }

            return request;
        }
        catch (XmlException)
        {
            return null;
        }
    }

    /// <summary>False for ActiveSync's schema. Some clients name no schema.</summary>
    public static bool Supports(string? responseSchema) => string.IsNullOrEmpty(responseSchema)
        || responseSchema.Contains("/outlook/responseschema/2006", StringComparison.OrdinalIgnoreCase);

    /// <summary>Lists only the preferred server of each protocol, because Outlook offers no choice.</summary>
    public static XDocument Settings(ClientAddress address, IEnumerable<ClientServer> servers) => new(new XElement(
        Root + "Autodiscover",
        new XElement(
            Outlook + "Response",
            new XElement(
                Outlook + "User", Field("DisplayName", address.Name ?? address.Address),
                Field("AutoDiscoverSMTPAddress", address.Address)),
            new XElement(
                Outlook + "Account", Field("AccountType", "email"), Field("Action", "settings"),
                servers.DistinctBy(static server => server.Protocol).Select(server => ProtocolOf(server, address))))));

    public static XDocument Error(int code, string message, DateTimeOffset now) => new(new XElement(
        Root + "Autodiscover",
        new XElement(
            Root + "Response",
            new XElement(
                Root + "Error",
                new XAttribute("Time", now.UtcDateTime.ToString("HH:mm:ss", CultureInfo.InvariantCulture)),
                new XAttribute("Id", 0), new XElement(Root + "ErrorCode", code),
                new XElement(Root + "Message", message), new XElement(Root + "DebugData")))));

    /// <summary>Encryption overrides SSL, and its value "TLS" means STARTTLS.</summary>
    private static XElement ProtocolOf(ClientServer server, ClientAddress address) => new(
        Outlook + "Protocol",
        Field("Type", server.Protocol.ToString().ToUpperInvariant()),
        Field("Server", server.HostName),
        Field("Port", server.Port),
        Field("LoginName", address.Login),
        Field("DomainRequired", "off"),
        Field("SPA", "off"),
        Field("SSL", server.Tls == ClientTls.None ? "off" : "on"),
        Field(
            "Encryption", server.Tls switch { ClientTls.Implicit => "SSL", ClientTls.StartTls => "TLS", _ => "None" }),
        Field("AuthRequired", "on"),
        server.Protocol == ClientProtocol.Smtp ? Field("UsePOPAuth", "on") : null);

    private static XElement Field(string name, object value) => new(Outlook + name, value);
}
