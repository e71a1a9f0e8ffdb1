using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Domains.ClientDiscovery;

internal sealed record ClientServerView(
    [property: Description("IMAP, POP3 or SMTP")] string Protocol, string HostName, int Port,
    [property: Description("SSL/TLS, STARTTLS or none")] string Security);

internal sealed record ClientSettingsView(
    string UserName,
    [property: Description("The preferred server of each protocol comes first")]
    IReadOnlyList<ClientServerView> Servers,
    [property: Description("The path and query of the Apple profile on the web listener. Null if there is none")]
    string? AppleProfilePath,
    [property: Description("The public address of that profile")] string? AppleProfileUrl,
    [property: Description("The URL for CalDAV and CardDAV clients. Null if that service is off")] string? DavUrl,
    [property: Description("The URL for JMAP clients. Null if that service is off")] string? JmapUrl = null);

internal sealed record MtaStsRequest(
    [property: Description("testing, enforce or none. Null means the host's Discovery.MtaStsMode")] string? Mode);

internal sealed record MtaStsView(
    [property: Description("The mode in effect: testing, enforce or none")] string Mode,
    [property: Description("True if the domain has no mode of its own")] bool IsDefault,
    [property: Description("The policy file")] string Policy,
    [property: Description("The TXT record to publish at _mta-sts below the domain")] string RecordText,
    [property: Description("False if the node has no web listener")] bool IsServed);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ClientSettingsView))]
[JsonSerializable(typeof(MtaStsRequest))]
[JsonSerializable(typeof(MtaStsView))]
internal sealed partial class DiscoveryJson : JsonSerializerContext;
