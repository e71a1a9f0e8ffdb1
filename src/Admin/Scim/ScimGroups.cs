using System.Collections.Immutable;
using System.Text.Json.Nodes;
using MailCluster.Admin.Groups;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Scim;
using MailCluster.Storage.Stores.Sharing;
using MailCluster.Storage.Stores.SingleSignOn;

namespace MailCluster.Admin.Scim;

/// <summary>Serves /Groups, in the same way as <see cref="ScimUsers"/>.</summary>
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
        if (new ScimGroup(0, null, null).TryApply(changes, out var wanted) is { } error)
        {
            return ScimReply.Of(error);
        }

        var name = wanted.DisplayName!;
        var added = (await FindAddressesAsync(request, wanted.Members)).Refusal
            ?? await groups.AddAsync(request.Caller, request.TenantName, new(name), request.Cancel);
        var group = await FindAsync(request, ScimSelection.GroupByName(request.Tenant, name));
        if (added.IsRefused || group is null)
        {
            return group is not null ? ScimReply.Taken(name)
                : ScimReply.Of(added.Refusal ?? Refusal.NotFound("group", name));
        }

        var reply = await ChangeAsync(request, group.Id, changes, isWhole: true);
        return reply.Status != StatusCodes.Status200OK ? reply
            : new(StatusCodes.Status201Created, reply.Body, ScimDocuments.LocationOf(request, "Group", group.Id));
    }

    /// <remarks>PATCH gets no body, because a group can be large (RFC 7644 §3.5.2).</remarks>
    public async Task<ScimReply> ChangeAsync(ScimRequest request, long id, List<ScimChange> changes, bool isWhole)
    {
        if (await FindAsync(request, ScimSelection.ById(request.Tenant, id)) is not { } group)
        {
            return ScimReply.NotFound("group");
        }

        // Removed users are not shown, but they can leave, so that restoring them does not bring the rights back.
        var removed = await store.ListRemovedMembersAsync(request.Tenant, id, request.Cancel);
        group = group with { Members = group.Members.Union(removed) };
        return (isWhole ? new(id, null, null) : group).TryApply(changes, out var wanted) is { } error
            ? ScimReply.Of(error)
            : await WriteAsync(request, group, wanted) is { } refusal ? ScimReply.Of(refusal)
            : isWhole || request.Query.ContainsKey("attributes") ? await GetAsync(request, id) : ScimReply.NoContent;
    }

    public async Task<ScimReply> RemoveAsync(ScimRequest request, long id) =>
        await FindAsync(request, ScimSelection.ById(request.Tenant, id)) is not { } group ? ScimReply.NotFound("group")
        : await groups.RemoveAsync(request.Caller, request.TenantName, group.DisplayName!, request.Cancel)
            is { } refusal ? ScimReply.Of(refusal) : ScimReply.NoContent;

    /// <summary>Members leave first, so that they lose their rights even if another change is refused.</summary>
    private async Task<Refusal?> WriteAsync(ScimRequest request, ScimGroup group, ScimGroup wanted)
    {
        var (caller, tenant, name, cancel) = (request.Caller, request.TenantName, group.DisplayName!, request.Cancel);
        long[] gone = [.. group.Members.Except(wanted.Members)];
        await store.DropRemovedMembersAsync(request.Tenant, group.Id, gone, cancel);
        var leaving = await store.ListAddressesAsync(request.Tenant, gone, cancel);
        var (joining, unknown) = await FindAddressesAsync(request, wanted.Members.Except(group.Members));
        var steps = leaving.Chunk(GroupOperations.MembersPerRequestMax)
            .Select(static some => new GroupMembersChange(Remove: some))
            .Concat(joining.Chunk(GroupOperations.MembersPerRequestMax)
                .Select(static some => new GroupMembersChange(Add: some)));

        // A group whose members are replaced is empty only between the steps, which deserves no warning.
        var actor = joining.Length > 0 ? caller with { OnWarning = null } : caller;
        Refusal? refusal = null;
        foreach (var step in steps)
        {
            refusal ??= await groups.ChangeMembersAsync(actor, tenant, name, step, cancel);
        }

        if (refusal is null && wanted.ExternalId != group.ExternalId)
        {
            using var audit = caller.Audit("group.scim", request.Tenant, name)
                .Set("externalId", group.ExternalId, wanted.ExternalId);
            await store.SaveAsync(request.Tenant, wanted, cancel);
        }

        var renamed = wanted.DisplayName!;
        return refusal
            ?? (renamed == name ? null : await groups.ChangeAsync(caller, tenant, name, new(renamed), cancel))
            ?? unknown;
    }

    /// <summary>Returns the users that were found, and a refusal if some were not.</summary>
    private async Task<(string[] Found, Refusal? Refusal)> FindAddressesAsync(
        ScimRequest request, ImmutableSortedSet<long> ids)
    {
        if (ids.Count > GroupStore.MembersMax)
        {
            return ([], Refusal.Invalid("The list of members", $"A group can have {GroupStore.MembersMax} members."));
        }

        var found = await store.ListAddressesAsync(request.Tenant, [.. ids], request.Cancel);
        return ([.. found], found.Length == ids.Count ? null
            : Refusal.Invalid("A member", "Only users of this tenant can be members. Groups cannot contain groups."));
    }

    private async Task<ScimGroup?> FindAsync(ScimRequest request, ScimSelection selection) =>
        (await store.ListGroupsAsync(selection, 0, 1, request.Cancel)).Page is [var group]
            ? await WithMembersAsync(request, group) : null;

    private async Task<ScimGroup> WithMembersAsync(ScimRequest request, ScimGroup group) =>
        group with { Members = [.. await store.ListMembersAsync(request.Tenant, group.Id, request.Cancel)] };
}
