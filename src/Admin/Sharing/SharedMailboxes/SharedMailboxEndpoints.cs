using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Sharing.SharedMailboxes;

/// <summary>The routes of <see cref="SharedMailboxOperations"/>.</summary>
internal static class SharedMailboxEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Sharing");
        api.MapPost("/shared-mailboxes",
                (NewSharedMailbox wanted, Caller caller, SharedMailboxOperations shared, CancellationToken cancel) =>
                    shared.AddAsync(caller, wanted, cancel).CreatedAsync(added => ["shared-mailboxes", added.Address]))
            .Describe("addSharedMailbox", "Adds a mailbox without a password", 404, 409)
            .WithDescription("The routes of users work for it too. /search/users?state=shared lists these mailboxes.");
        api.MapGet("/shared-mailboxes/{address}",
                (string address, Caller caller, SharedMailboxOperations shared, CancellationToken cancel) =>
                    shared.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getSharedMailbox", "Shows a shared mailbox with its members", 404);
        api.MapPatch("/shared-mailboxes/{address}",
                (string address, SharedMailboxChange wanted, Caller caller, SharedMailboxOperations shared,
                    CancellationToken cancel) => shared.ChangeAsync(caller, address, wanted, cancel).NoContentAsync())
            .Describe("changeSharedMailbox", "Changes the settings of a shared mailbox", 404);
        api.MapPost("/shared-mailboxes/{address}/convert",
                (string address, Caller caller, SharedMailboxOperations shared, CancellationToken cancel) =>
                    shared.ConvertAsync(caller, address, cancel).NoContentAsync())
            .Describe("convertToSharedMailbox", "Turns a user into a shared mailbox", 404, 409)
            .WithDescription("The password, app passwords and second factors are deleted, and all sessions end.");
        api.MapPost("/shared-mailboxes/{address}/revert",
                (string address, Caller caller, SharedMailboxOperations shared, CancellationToken cancel) =>
                    shared.RevertAsync(caller, address, cancel).NoContentAsync())
            .Describe("revertSharedMailbox", "Turns a shared mailbox into a user without a password", 404, 409)
            .WithDescription("All memberships end. Shares of single folders and collections stay.");
        api.MapGet("/shared-mailboxes/{address}/convert/preview",
                (string address, Caller caller, SharedMailboxOperations shared, CancellationToken cancel) =>
                    shared.PreviewAsync(caller, address, toShared: true, cancel).OkAsync())
            .Describe("previewConversion", "Lists what turning a user into a shared mailbox would affect", 404, 409);
        api.MapGet("/shared-mailboxes/{address}/revert/preview",
                (string address, Caller caller, SharedMailboxOperations shared, CancellationToken cancel) =>
                    shared.PreviewAsync(caller, address, toShared: false, cancel).OkAsync())
            .Describe("previewReversion", "Lists what turning a shared mailbox into a user would affect", 404, 409);
        api.MapPut("/shared-mailboxes/{address}/members/{member}",
                (string address, string member, MemberRights wanted, Caller caller, SharedMailboxOperations shared,
                    CancellationToken cancel) =>
                    shared.SetMemberAsync(caller, address, member, wanted, cancel).NoContentAsync())
            .Describe("setSharedMailboxMember", "Adds a user or $group as a member, or changes its rights", 404, 409);
        api.MapDelete("/shared-mailboxes/{address}/members/{member}",
                (string address, string member, Caller caller, SharedMailboxOperations shared,
                    CancellationToken cancel) =>
                    shared.RemoveMemberAsync(caller, address, member, cancel).NoContentAsync())
            .Describe("removeSharedMailboxMember", "Removes a member", 404);
    }
}
