using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Domains.HostedRouting;

internal sealed record RoutingView(
    [property: Description(RoutingRequest.Forms)] string Routing,
    [property: Description("Where mail from other tenants and from the host goes now: local, mx or deferred")]
    string Delivery,
    [property: Description("The same in a sentence, with the reason")] string Explanation)
{
    public const string ByHost = "host";
    public const string ByTenant = "tenant";

    [Description("host, tenant, or null if nobody has chosen. A tenant cannot change the host's choice")]
    public string? ChosenBy { get; init; }

    [Description("The networks from which the domain's gateway passes mail on")]
    public IReadOnlyList<string> GatewayNetworks { get; init; } = [];

    [Description("What may go wrong with this routing, and the remedy")]
    public IReadOnlyList<string> Warnings { get; init; } = [];
}

internal sealed record RoutingRequest([property: Description(RoutingRequest.Forms)] string Routing)
{
    public const string Auto = "auto";
    public const string Local = "local";
    public const string Gateway = "gateway";
    public const string Remote = "remote";

    public const string Forms = "auto (mail from outside the tenant follows the MX), local, gateway (a filter is in "
        + "front of the mailboxes here) or remote (the mailboxes are elsewhere)";
}

internal sealed record GatewayRequest(
    [property: Description("IP addresses or networks. An empty list ends the trust")] IReadOnlyList<string> Networks);

internal sealed record MisroutedDomain(string Name);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(RoutingView))]
[JsonSerializable(typeof(RoutingRequest))]
[JsonSerializable(typeof(GatewayRequest))]
[JsonSerializable(typeof(Page<MisroutedDomain>))]
internal sealed partial class RoutingJson : JsonSerializerContext;
