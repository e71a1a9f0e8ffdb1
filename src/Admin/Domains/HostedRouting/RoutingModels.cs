using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Domains.HostedRouting;

internal sealed record RoutingView(
    [property: Description(RoutingRequest.Forms)] string Routing,
    [property: Description("Where mail from other tenants and from the host goes now: local, mx or deferred")]
    string Delivery,
    [property: Description("The same in a sentence, with the reason")] string Explanation);

internal sealed record RoutingRequest([property: Description(RoutingRequest.Forms)] string Routing)
{
    public const string Auto = "auto";
    public const string Local = "local";
    public const string Forms = "auto (mail from outside the tenant follows the MX) or local";
}

internal sealed record MisroutedDomain(string Name);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(RoutingView))]
[JsonSerializable(typeof(RoutingRequest))]
[JsonSerializable(typeof(Page<MisroutedDomain>))]
internal sealed partial class RoutingJson : JsonSerializerContext;
