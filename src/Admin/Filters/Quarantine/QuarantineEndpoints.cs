using MailCluster.Admin.Filters.JunkControl;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Filters.Quarantine;

/// <summary>The routes of <see cref="QuarantineOperations"/>.</summary>
internal static class QuarantineEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged(JunkControlEndpoints.Tag);
        api.MapGet("/tenants/{name}/quarantine",
                (string name, Caller caller, QuarantineOperations quarantine, CancellationToken cancel) =>
                    quarantine.GetSettingsAsync(caller, name, cancel).OkAsync())
            .Describe("getQuarantineSettings", "Shows whether a tenant's junk is quarantined", 404);
        api.MapPut("/tenants/{name}/quarantine",
                (string name, QuarantineSettings settings, Caller caller, QuarantineOperations quarantine,
                    CancellationToken cancel) => quarantine.SetSettingsAsync(caller, name, settings, cancel).OkAsync())
            .Describe("setQuarantineSettings", "Turns a tenant's quarantine on or off", 404)
            .WithDescription("Messages that are already in the quarantine keep their expiry time.");
        api.MapGet("/quarantine",
                ([AsParameters] QuarantineRequest request, [AsParameters] PageRequest page, Caller caller,
                    QuarantineOperations quarantine, CancellationToken cancel) =>
                    quarantine.SearchAsync(caller, request, page, cancel).OkAsync())
            .Describe("searchQuarantine", "Lists quarantined messages, newest first", 404);
        api.MapGet("/quarantine/{id}",
                (string id, Caller caller, QuarantineOperations quarantine, CancellationToken cancel) =>
                    quarantine.ShowAsync(caller, id, cancel).OkAsync())
            .Describe("getQuarantined", "Shows a quarantined message with its header", 404);
        api.MapPost("/quarantine/{id}/release",
                (string id, Caller caller, QuarantineOperations quarantine, CancellationToken cancel) =>
                    quarantine.ReleaseAsync(caller, id, cancel).NoContentAsync())
            .Describe("releaseQuarantined", "Delivers a quarantined message to its recipient", 404);
        api.MapDelete("/quarantine/{id}",
                (string id, Caller caller, QuarantineOperations quarantine, CancellationToken cancel) =>
                    quarantine.RemoveAsync(caller, id, cancel).NoContentAsync())
            .Describe("removeQuarantined", "Deletes a quarantined message without a bounce", 404);
        api.MapGet("/users/{address}/quarantine",
                (string address, string? q, [AsParameters] PageRequest page, Caller caller,
                    QuarantineOperations quarantine, CancellationToken cancel) =>
                    quarantine.SearchOfUserAsync(caller, address, q, page, cancel).OkAsync())
            .Describe("searchUserQuarantine", "Lists a user's quarantined messages, newest first", 404);
        api.MapPost("/users/{address}/quarantine/{id}/release",
                (string address, string id, Caller caller, QuarantineOperations quarantine, CancellationToken cancel) =>
                    quarantine.ReleaseOfUserAsync(caller, address, id, cancel).NoContentAsync())
            .Describe("releaseUserQuarantined", "Delivers one of a user's quarantined messages", 404);
    }
}
