using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Sharing.Groups;

/// <summary>The routes of <see cref="GroupOperations"/>.</summary>
internal static class GroupEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Groups");
        api.MapGet("/tenants/{name}/groups",
                (string name, [AsParameters] PageRequest page, Caller caller, GroupOperations groups,
                    CancellationToken cancel) => groups.ListAsync(caller, name, page, cancel).OkAsync())
            .Describe("listGroups", "Lists the groups of a tenant by name", 404);
        api.MapPost("/tenants/{name}/groups",
                (string name, NewGroup group, Caller caller, GroupOperations groups, CancellationToken cancel) =>
                    groups.AddAsync(caller, name, group, cancel)
                        .CreatedAsync(added => ["tenants", name, "groups", added.Name]))
            .Describe("addGroup", "Adds a group", 404, 409)
            .WithDescription("A group is a flat list of the tenant's users. It receives rights as \"$name\".");
        api.MapGet("/tenants/{name}/groups/{group}",
                (string name, string group, Caller caller, GroupOperations groups, CancellationToken cancel) =>
                    groups.FindAsync(caller, name, group, cancel).OkAsync())
            .Describe("getGroup", "Shows a group with its members", 404);
        api.MapPatch("/tenants/{name}/groups/{group}",
                (string name, string group, GroupChange change, Caller caller, GroupOperations groups,
                    CancellationToken cancel) =>
                    groups.ChangeAsync(caller, name, group, change, cancel).NoContentAsync())
            .Describe("changeGroup", "Changes the name or the address of a group, or who may write to it", 404, 409);
        api.MapPatch("/tenants/{name}/groups/{group}/members",
                (string name, string group, GroupMembersChange change, Caller caller, GroupOperations groups,
                    CancellationToken cancel) =>
                    groups.ChangeMembersAsync(caller, name, group, change, cancel).NoContentAsync())
            .Describe("changeGroupMembers", "Adds and removes members of a group", 404, 409);
        api.MapPost("/tenants/{name}/groups/{group}/preview",
                (string name, string group, GroupChange change, Caller caller, GroupOperations groups,
                    CancellationToken cancel) => groups.PreviewAsync(caller, name, group, change, cancel).OkAsync())
            .Describe("previewGroupChange", "Lists what the change of a group would affect", 404, 409);
        api.MapPost("/tenants/{name}/groups/{group}/members/preview",
                (string name, string group, GroupMembersChange change, Caller caller, GroupOperations groups,
                    CancellationToken cancel) =>
                    groups.PreviewMembersAsync(caller, name, group, change, cancel).OkAsync())
            .Describe("previewGroupMembers", "Lists what a change of a group's members would affect", 404, 409);
        api.MapGet("/tenants/{name}/groups/{group}/removal",
                (string name, string group, Caller caller, GroupOperations groups, CancellationToken cancel) =>
                    groups.PreviewRemovalAsync(caller, name, group, skipsQueue: false, cancel).OkAsync())
            .Describe("previewGroupRemoval", "Lists what the removal of a group would affect", 404, 409);
        api.MapDelete("/tenants/{name}/groups/{group}",
                (string name, string group, Caller caller, GroupOperations groups, CancellationToken cancel) =>
                    groups.RemoveAsync(caller, name, group, cancel).NoContentAsync())
            .Describe("removeGroup", "Removes a group with its address and its rights", 404, 409);
    }
}
