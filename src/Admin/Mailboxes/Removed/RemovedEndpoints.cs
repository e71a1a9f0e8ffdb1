using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Mailboxes.Removed;

/// <summary>The routes of <see cref="RemovedOperations"/>.</summary>
internal static class RemovedEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Removed");
        api.MapGet("/mailboxes/{address}/removed",
                (string address, [AsParameters] PageRequest page, Caller caller, RemovedOperations removed,
                    CancellationToken cancel) => removed.ListMessagesAsync(caller, address, page, cancel).OkAsync())
            .Describe("listRemovedMessages", "Lists the removed messages of a mailbox that can be restored", 404)
            .WithDescription("The list is in order of arrival. Removed messages do not count against any quota.");
        api.MapPost("/mailboxes/{address}/removed/restore",
                (string address, WantedMessages wanted, Caller caller, RemovedOperations removed,
                    CancellationToken cancel) =>
                    removed.RestoreMessagesAsync(caller, address, wanted, cancel).OkAsync())
            .Describe("restoreMessages", "Restores removed messages", 404)
            .WithDescription(
                "Each message returns to its folder with its flags, keywords and date. A deleted folder is created "
                + "again. Restored messages get new UIDs, so mail clients download them again. They count against the "
                + "quota, but are restored even if the mailbox is full.");
        api.MapGet("/domains/{domain}/removed-users",
                (string domain, Caller caller, RemovedOperations removed, CancellationToken cancel) =>
                    removed.ListUsersAsync(caller, domain, cancel).OkAsync())
            .Describe("listRemovedUsers", "Lists removed users who can be restored, most recent first", 404);
        api.MapPost("/users/{address}/restore",
                (string address, Caller caller, RemovedOperations removed, CancellationToken cancel) =>
                    removed.RestoreUserAsync(caller, address, cancel).NoContentAsync())
            .Describe("restoreUser", "Restores a removed user with the mailbox and all settings", 404, 409)
            .WithDescription(
                "If the user's domain was removed, add it to the same tenant first. Its aliases, DKIM keys and limits "
                + "return with the first user who is restored.");
    }
}
