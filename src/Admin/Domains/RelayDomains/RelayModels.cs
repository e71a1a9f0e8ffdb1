using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Domains.RelayDomains;

internal sealed record RelayRequest(
    [property: Description("\"host\" or \"host:port\", in the order to try them")] IReadOnlyList<string> Hosts,
    [property: Description("opportunistic (the default), required or verified")] string? Tls = null);

internal sealed record RelayView(
    [property: Description("Empty if the domain's unknown recipients are refused")] IReadOnlyList<string> Hosts,
    string Tls,
    [property: Description("Message copies that wait for the relay hosts")] long Queued,
    [property: Description("Settings that keep mail from being relayed")] IReadOnlyList<string> Warnings)
{
    [Description("The networks whose mail for the domain is not checked by SPF, DMARC, DNS lists or greylisting")]
    public IReadOnlyList<string> Trusted { get; init; } = [];
}

internal sealed record RelayTrustRequest(
    [property: Description("IP addresses or networks. An empty list ends the trust")] IReadOnlyList<string> Networks);

internal sealed record RelayTestRequest(
    [property: Description("An address in the domain, or its part before the @. Default: postmaster")]
    string? Recipient = null);

internal sealed record RelayTestView(
    string Recipient,
    [property: Description("exists, unknown, deferred or unreachable")] string State,
    [property: Description("The relay host's reply, or why there was none")] string Detail,
    [property: Description("The host also accepts an invented address, so recipients cannot be verified")]
    bool AcceptsAll);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(RelayRequest))]
[JsonSerializable(typeof(RelayView))]
[JsonSerializable(typeof(RelayTrustRequest))]
[JsonSerializable(typeof(RelayTestRequest))]
[JsonSerializable(typeof(RelayTestView))]
internal sealed partial class RelayJson : JsonSerializerContext;
