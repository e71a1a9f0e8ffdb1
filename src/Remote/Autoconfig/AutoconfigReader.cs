using System.Globalization;
using System.Xml;
using System.Xml.Linq;
using MailCluster.Remote.Dns;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.Autoconfig;

/// <summary>Reads the IMAP servers in Thunderbird's "config-v1.1.xml" (draft-ietf-mailmaint-autoconfig).</summary>
internal static class AutoconfigReader
{
    public const string WholeAddress = "%EMAILADDRESS%";

    private const int LoginLengthMax = 320;

    private static readonly XmlReaderSettings Settings = new() { DtdProcessing = DtdProcessing.Prohibit };

    /// <summary>Returns the servers that offer TLS, implicit TLS first. An invalid document has none.</summary>
    public static List<LocatedServer> Read(byte[] document, string address)
    {
        XDocument parsed;
        try
        {
            // Templates often leave an empty line before the XML declaration.
            using var stream = new MemoryStream(document.AsSpan().TrimStart(" \t\r\n"u8).ToArray());
            using var reader = XmlReader.Create(stream, Settings);
            parsed = XDocument.Load(reader);
        }
        catch (XmlException)
        {
            return [];
        }

        return
        [
            .. parsed.Elements("clientConfig").Elements("emailProvider").Elements("incomingServer")
                .Where(static server => server.Attribute("type")?.Value == "imap")
                .Select(server => ReadServer(server, address)).OfType<LocatedServer>()
                .OrderBy(static server => server.Port == LocatedServer.StartTlsPort),
        ];
    }

    /// <summary>Replaces the placeholders with the parts of the address.</summary>
    public static string Fill(string pattern, string address)
    {
        var at = address.LastIndexOf('@');
        return pattern.Replace("%EMAILDOMAIN%", address[(at + 1)..], StringComparison.Ordinal)
            .Replace("%EMAILLOCALPART%", address[..at], StringComparison.Ordinal)
            .Replace(WholeAddress, address, StringComparison.Ordinal);
    }

    private static LocatedServer? ReadServer(XElement server, string address)
    {
        var host = DomainName.ToAscii(Fill(TextOf(server, "hostname"), address).TrimEnd('.'));
        var security = TextOf(server, "socketType").ToUpperInvariant();
        var hasPort = int.TryParse(TextOf(server, "port"), CultureInfo.InvariantCulture, out var port);
        if (!HostName.IsValid(host) || !hasPort || security is not ("SSL" or "TLS" or "STARTTLS")
            || !LocatedServer.IsPortFor(port, isImplicitTls: security != "STARTTLS"))
        {
            return null;
        }

        var login = TextOf(server, "username");
        var isUsable = login.Length is > 0 and <= LoginLengthMax && !login.Any(char.IsControl);
        return new LocatedServer(host, port) { LoginPattern = isUsable ? login : WholeAddress };
    }

    private static string TextOf(XElement server, string name) =>
        string.Concat(server.Element(name)?.Nodes().OfType<XText>().Select(static text => text.Value) ?? []).Trim();
}
