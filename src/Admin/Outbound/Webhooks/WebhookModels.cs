using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Outbound.Webhooks;

internal sealed record NewWebhook(
    [property: Description("An http or https URL")] string Url,
    [property: Description("The event types, such as mail.bounced. Default: all")] string[]? Events = null,
    [property: Description("The tenant whose events are sent. Default: your own, or for the host all tenants")]
    string? Tenant = null);

internal sealed record WebhookChange(
    [property: Description("While this is false, no event is queued or sent")] bool Enabled);

internal sealed record WebhookView(
    string Id,
    [property: Description("Null for a webhook of the host, which gets the events of all tenants")] string? Tenant,
    string Url,
    IReadOnlyList<string> Events,
    DateTimeOffset Created,
    bool Enabled,
    [property: Description("Why the server has turned the webhook off, or null")] string? Problem,
    [property: Description("The failed attempts since the last success")] int Failures,
    [property: Description("The signing secret. It is shown only when it is new")] string? Secret = null,
    [property: Description("The newest events. Null in a list")] IReadOnlyList<WebhookEventView>? Deliveries = null);

internal sealed record WebhookEventView(
    [property: Description("The value of webhook-id")] string Id,
    string Type,
    DateTimeOffset Created,
    [property: Description("pending, delivered or failed")] string State,
    int Attempts,
    DateTimeOffset? LastAttempt,
    [property: Description("The result of the last attempt")] string? Outcome);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(NewWebhook))]
[JsonSerializable(typeof(WebhookChange))]
[JsonSerializable(typeof(Page<WebhookView>))]
internal sealed partial class WebhookJson : JsonSerializerContext;
