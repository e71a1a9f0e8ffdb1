using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Outbound.Webhooks;

/// <summary>The routes of <see cref="WebhookOperations"/>.</summary>
internal static class WebhookEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Webhooks");
        api.MapGet("/webhooks",
                (string? tenant, [AsParameters] PageRequest page, Caller caller, WebhookOperations webhooks,
                    CancellationToken cancel) => webhooks.ListAsync(caller, tenant, page, cancel).OkAsync())
            .Describe("listWebhooks", "Lists webhooks", 404);
        api.MapPost("/webhooks",
                (NewWebhook body, Caller caller, WebhookOperations webhooks, CancellationToken cancel) =>
                    webhooks.AddAsync(caller, body, cancel).CreatedAsync(static added => ["webhooks", added.Id]))
            .Describe("addWebhook", "Adds a webhook and returns its signing secret", 404, 409);
        api.MapGet("/webhooks/{id}",
                (string id, Caller caller, WebhookOperations webhooks, CancellationToken cancel) =>
                    webhooks.ShowAsync(caller, id, cancel).OkAsync())
            .Describe("getWebhook", "Shows a webhook with its newest events", 404);
        api.MapPatch("/webhooks/{id}",
                (string id, WebhookChange body, Caller caller, WebhookOperations webhooks, CancellationToken cancel) =>
                    webhooks.SetEnabledAsync(caller, id, body.Enabled, cancel).NoContentAsync())
            .Describe("changeWebhook", "Turns a webhook on or off", 404);
        api.MapDelete("/webhooks/{id}",
                (string id, Caller caller, WebhookOperations webhooks, CancellationToken cancel) =>
                    webhooks.RemoveAsync(caller, id, cancel).NoContentAsync())
            .Describe("removeWebhook", "Removes a webhook and its queued events", 404);
        api.MapPost("/webhooks/{id}/test",
                (string id, Caller caller, WebhookOperations webhooks, CancellationToken cancel) =>
                    webhooks.TestAsync(caller, id, cancel).NoContentAsync())
            .Describe("testWebhook", "Queues a test event", 404, 409);
        api.MapPost("/webhooks/{id}/rotate",
                (string id, Caller caller, WebhookOperations webhooks, CancellationToken cancel) =>
                    webhooks.RotateAsync(caller, id, cancel).OkAsync())
            .Describe("rotateWebhookSecret", "Replaces the signing secret", 404)
            .WithDescription("For 24 hours, each request is signed with the old secret too.");
    }
}
