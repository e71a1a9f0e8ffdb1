using System.Text.Json.Nodes;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Sharing.Groups;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Scim;
using MailCluster.Storage.Stores.Access.SingleSignOn;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Admin.Access.Scim;

/// <summary>Serves /Groups. A request is applied whole or not at all.</summary>
internal sealed class ScimGroups(ScimStore store, GroupOperations groups) : IScimResources
{
    /// <summary>A page ends early once its groups have this many members.</summary>
    private const int PageMembersMax = 20_000;

    public async Task<ScimReply> ListAsync(ScimRequest request, IReadOnlyList<ScimFilter> filter)
    {
        var selection = ScimSearch.OfGroups(request.Tenant, filter);
        if (selection is null)
        {
            return ScimReply.BadFilter("id, displayName, externalId and members");
        }

        var (total, page) =
            await store.ListGroupsAsync(selection, request.StartIndex - 1, request.Count, request.Cancel);
        var (resources, members) = (new List<JsonObject>(), 0);
        foreach (var listed in page.TakeWhile(_ => members < PageMembersMax))
        {
            var group = request.Wants("members") ? await WithMembersAsync(request, listed) : listed;
            members += group.Members.Count;
            resources.Add(ScimDocuments.Group(request, group));
        }

        return new(StatusCodes.Status200OK, ScimDocuments.List(total, request.StartIndex, resources));
    }

    public async Task<ScimReply> GetAsync(ScimRequest request, long id) =>
        await FindAsync(request, ScimSelection.ById(request.Tenant, id)) is { } group
            ? new(StatusCodes.Status200OK, ScimDocuments.Group(request, group)) : ScimReply.NotFound("group");

    public async Task<ScimReply> AddAsync(ScimRequest request, List<ScimChange> changes)
    {
        var none = new ScimGroup(0, null, null);
        var error = none.TryApply(changes, out var wanted);
        if ((request.Fault ?? error) is { } fault)
        {
            return ScimReply.Of(fault);
        }

        var refusal = await WriteAsync(request, none, wanted);
        var group = await FindAsync(request, ScimSelection.GroupByName(request.Tenant, wanted.DisplayName!));
        return group is null ? ScimReply.Of(refusal ?? Refusal.NotFound("group", wanted.DisplayName!))
            : refusal is not null ? ScimReply.Taken(wanted.DisplayName!)
            : new(
                StatusCodes.Status201Created, ScimDocuments.Group(request, group),
                ScimDocuments.LocationOf(request, "Group", group.Id));
    }

    /// <remarks>PATCH gets no body, because a group can be large (RFC 7644 §3.5.2).</remarks>
    public async Task<ScimReply> ChangeAsync(ScimRequest request, long id, List<ScimChange> changes, bool isWhole)
    {
        // Removed users are not shown, but they can leave, so that restoring them does not bring the rights back.
        if (await FindAsync(request, ScimSelection.ById(request.Tenant, id), withRemoved: true) is not { } group)
        {
            return ScimReply.NotFound("group");
        }

        var error = (isWhole ? new(id, null, null) : group).TryApply(changes, out var wanted);
        return (request.Fault ?? error) is { } fault ? ScimReply.Of(fault)
            : await WriteAsync(request, group, wanted) is { } refusal ? ScimReply.Of(refusal)
            : isWhole || request.Query.ContainsKey("attributes") ? await GetAsync(request, id) : ScimReply.NoContent;
    }

    public async Task<ScimReply> RemoveAsync(ScimRequest request, long id) =>
        await FindAsync(request, ScimSelection.ById(request.Tenant, id)) is not { } group ? ScimReply.NotFound("group")
        : request.Fault is { } fault ? ScimReply.Of(fault)
        : await groups.RemoveAsync(request.Caller, request.TenantName, group.DisplayName!, request.Cancel)
            is { } refusal ? ScimReply.Of(refusal) : ScimReply.NoContent;

    private static GroupMember[] UsersOf(IEnumerable<ScimMember> members) =>
        [.. from one in members where one.Address is not null select new GroupMember(one.Account, one.Address!, null)];

    /// <summary>A former user does not join, but is no error, because a provider may go on listing one.</summary>
    private async Task<Refusal?> WriteAsync(ScimRequest request, ScimGroup group, ScimGroup wanted)
    {
        long[] added = [.. wanted.Members.Except(group.Members)], gone = [.. group.Members.Except(wanted.Members)];
        if (added.Length > GroupStore.MembersMax)
        {
            return Refusal.Invalid("The list of members", $"A group can have {GroupStore.MembersMax} members.");
        }

        var joining = await store.FindMembersAsync(request.Tenant, added, request.Cancel);
        if (added.Except(joining.Select(static one => one.Id)).ToList() is [var unknown, ..])
        {
            return Refusal.Invalid(
                $"The member {IdentityRules.Text(unknown)}",
                "Only users of this tenant can be members. Groups cannot contain groups.");
        }

        var leaving = await store.FindMembersAsync(request.Tenant, gone, request.Cancel);
        var edit = new GroupEdit
        {
            Name = wanted.DisplayName == group.DisplayName ? null : wanted.DisplayName,
            ExternalId = wanted.ExternalId == group.ExternalId ? null : wanted.ExternalId ?? "",
            Added = UsersOf(joining),
            Removed = UsersOf(leaving),
            RemovedUsers = [.. from one in leaving where one.Address is null select one.Account.Value],
        };
        return edit is { Name: null, ExternalId: null, Added: [], Removed: [], RemovedUsers: [] } ? null
            : await groups.ProvisionAsync(request.Caller, request.Tenant, group, edit, request.Cancel);
    }

    private async Task<ScimGroup?> FindAsync(ScimRequest request, ScimSelection selection, bool withRemoved = false) =>
        (await store.ListGroupsAsync(selection, 0, 1, request.Cancel)).Page is [var group]
            ? await WithMembersAsync(request, group, withRemoved) : null;

    private async Task<ScimGroup> WithMembersAsync(ScimRequest request, ScimGroup group, bool withRemoved = false) =>
        group with
        {
            Members = [.. await store.ListMembersAsync(request.Tenant, group.Row, withRemoved, request.Cancel)],
        };
}
