using MailCluster.Admin.Names;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Renames;
using MailCluster.Admin.Users;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Scim;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.SingleSignOn;

namespace MailCluster.Admin.Scim;

/// <summary>
/// Serves /Users. The usual operations do the work, with their permissions and audit entries. Each step is a commit of
/// its own.
/// </summary>
internal sealed class ScimUsers(
    ScimStore store, CallerDirectory lookup, UserOperations users, NameOperations names, RenameOperations renames,
    SuspensionOperations suspensions)
    : IScimResources
{
    public async Task<ScimReply> ListAsync(ScimRequest request, IReadOnlyList<ScimFilter> filter)
    {
        var selection = await ScimSearch.OfUsersAsync(request, filter, lookup);
        if (selection is null)
        {
            return ScimReply.BadFilter("id, userName, emails, externalId, displayName and active");
        }

        var (total, page) =
            await store.ListUsersAsync(selection, request.StartIndex - 1, request.Count, request.Cancel);
        return new(
            StatusCodes.Status200OK,
            ScimDocuments.List(total, request.StartIndex, page.Select(user => ScimDocuments.User(request, user))));
    }

    public async Task<ScimReply> GetAsync(ScimRequest request, long id) => await FindAsync(request, id) is { } user
        ? new(StatusCodes.Status200OK, ScimDocuments.User(request, user)) : ScimReply.NotFound("user");

    /// <remarks>A password in the request is ignored. Okta sends a random one even if none was asked for.</remarks>
    public async Task<ScimReply> AddAsync(ScimRequest request, List<ScimChange> changes)
    {
        if (new ScimUser(0, null, IsActive: true).TryApply(changes, out var wanted) is { } error)
        {
            return ScimReply.Of(error);
        }

        var user = new NewUser(wanted.UserName!) { WithoutPassword = true, Name = wanted.DisplayName };
        var added = await users.AddAsync(request.Caller, user, request.Cancel);
        if (added.IsRefused)
        {
            return await FindIdAsync(request, wanted.UserName!) is 0
                ? ScimReply.Of(added.Refusal) : ScimReply.Taken(wanted.UserName!);
        }

        var id = await FindIdAsync(request, wanted.UserName!);
        var reply = await ChangeAsync(request, id, changes, isWhole: true);
        return reply.Status != StatusCodes.Status200OK ? reply
            : new(StatusCodes.Status201Created, reply.Body, ScimDocuments.LocationOf(request, "User", id));
    }

    public async Task<ScimReply> ChangeAsync(ScimRequest request, long id, List<ScimChange> changes, bool isWhole)
    {
        if (await FindAsync(request, id) is not { } user)
        {
            return ScimReply.NotFound("user");
        }

        // The state comes first, so that a leaver is suspended even if another change is refused.
        var before = isWhole ? new(id, user.UserName, user.IsActive) : user;
        var error = before.TryApply(changes, out var wanted);
        var refusal = wanted.IsActive == user.IsActive || (error is not null && wanted.IsActive) ? null
            : await suspensions.SetOwnAsync(
                request.Caller, user.UserName!, Shared.Accounts.Party.Provider, !wanted.IsActive, request.Cancel);
        return error is not null ? ScimReply.Of(error)
            : (refusal ?? await WriteAsync(request, user, wanted)) is { } refused ? ScimReply.Of(refused)
            : await GetAsync(request, id);
    }

    public async Task<ScimReply> RemoveAsync(ScimRequest request, long id) =>
        await FindAsync(request, id) is not { } user ? ScimReply.NotFound("user")
        : await users.RemoveAsync(request.Caller, user.UserName!, forGood: false, request.Cancel) is { } refusal
            ? ScimReply.Of(refusal) : ScimReply.NoContent;

    private async Task<Refusal?> WriteAsync(ScimRequest request, ScimUser user, ScimUser wanted)
    {
        var (caller, address, cancel) = (request.Caller, user.UserName!, request.Cancel);
        var refusal = await names.SetAsync(caller, address, wanted.DisplayName ?? "", cancel);
        if (refusal is null && (user.ExternalId, user.GivenName, user.FamilyName)
            != (wanted.ExternalId, wanted.GivenName, wanted.FamilyName))
        {
            using var audit = new AuditScope(caller.Actor, "user.scim", request.Tenant, address, new(user.Id))
                .Set("externalId", user.ExternalId, wanted.ExternalId)
                .Set("givenName", user.GivenName, wanted.GivenName)
                .Set("familyName", user.FamilyName, wanted.FamilyName);
            await store.SaveAsync(request.Tenant, wanted, cancel);
        }

        // The old address stays as an alias.
        return refusal ?? (DomainName.FoldAddress(wanted.UserName!) == DomainName.FoldAddress(address) ? null
            : (await renames.RenameUserAsync(caller, address, new(wanted.UserName!), cancel)).Refusal);
    }

    /// <returns>0 if the tenant has no such user.</returns>
    private async Task<long> FindIdAsync(ScimRequest request, string address) =>
        (await lookup.FindUserAsync(request.Caller, address, request.Cancel))?.Id.Value ?? 0;

    private async Task<ScimUser?> FindAsync(ScimRequest request, long id) =>
        (await store.ListUsersAsync(ScimSelection.ById(request.Tenant, id), 0, 1, request.Cancel)).Page
            .FirstOrDefault();
}
