using MailCluster.Admin.Accounts.Names;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Mailboxes.Removed;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Scim;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Access.SingleSignOn;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Admin.Access.Scim;

/// <summary>Serves /Users. A request is applied whole or not at all, but a deactivation always is.</summary>
internal sealed class ScimUsers(
    ScimStore store, ScimUserWriter writer, CallerDirectory lookup, UserOperations users, RenameOperations renames,
    ReferenceOperations references, RestoreRoom room) : IScimResources
{
    /// <summary>A change starts again if another one has come between its read and its write.</summary>
    private const int AttemptsMax = 10;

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
        var error = new ScimUser(0, null, IsActive: true).TryApply(changes, out var wanted);
        if ((request.Fault ?? error) is { } fault)
        {
            return ScimReply.Of(fault);
        }

        var found = NameOperations.Check(wanted.DisplayName) ?? await FindAddressAsync(request, wanted.UserName!);
        if (found.Value is not { } address)
        {
            return ScimReply.Of(found.Refusal!);
        }

        var hasRoom = await room.CheckUserAsync(address.LocalPart, address.Domain, request.Cancel) is null;
        using var audit = AuditScope.Empty(request.Caller.Actor);
        if (ReplyTo(await writer.AddAsync(address, wanted, hasRoom, audit, request.Cancel), wanted) is { } refused)
        {
            return refused;
        }

        await references.WarnOfInheritedAsync(request.Caller, wanted.UserName!, request.Cancel);
        var id = (await lookup.FindUserAsync(request.Caller, wanted.UserName!, request.Cancel))?.PermanentId ?? 0;
        return (await GetAsync(request, id)).AsCreated(ScimDocuments.LocationOf(request, "User", id));
    }

    public async Task<ScimReply> ChangeAsync(ScimRequest request, long id, List<ScimChange> changes, bool isWhole)
    {
        var refused = ScimReply.Stale;
        for (var attempt = 0; attempt < AttemptsMax && refused == ScimReply.Stale; attempt++)
        {
            refused = await TryChangeAsync(request, id, changes, isWhole);
        }

        if (refused is not null && ScimUser.ActiveIn(changes) == false)
        {
            await DeactivateAsync(request, id);
        }

        return refused ?? await GetAsync(request, id);
    }

    public async Task<ScimReply> RemoveAsync(ScimRequest request, long id)
    {
        if (request.Fault is { } fault)
        {
            await DeactivateAsync(request, id);
            return ScimReply.Of(fault);
        }

        if (await FindAsync(request, id) is not { } user)
        {
            return ScimReply.NotFound("user");
        }

        var refusal = await users.RemoveAsync(request.Caller, user.UserName!, forGood: false, request.Cancel);
        if (refusal?.Code == ErrorCodes.Locked)
        {
            // The leaver must not get back in when the host lifts the lock.
            await DeactivateAsync(request, id);
        }

        return refusal is null ? ScimReply.NoContent : ScimReply.Of(refusal);
    }

    private static ScimReply? ReplyTo(ScimOutcome outcome, ScimUser wanted) => outcome switch
    {
        ScimOutcome.Done => null,
        ScimOutcome.NameTaken => ScimReply.Taken(wanted.UserName!),
        ScimOutcome.ExternalIdTaken => ScimReply.Taken($"A user with the externalId {wanted.ExternalId}"),
        ScimOutcome.TenantFull => ScimReply.Of(new ScimError(409, null, "The tenant has reached its user limit.")),
        ScimOutcome.MayBeRemoved => ScimReply.Of(new ScimError(
            409, "uniqueness",
            $"{wanted.UserName} may be a removed user whose mail is still kept. An administrator must restore that "
            + "user, or else add the new one.")),
        _ => ScimReply.Stale,
    };

    /// <returns>Null if the change was made.</returns>
    private async Task<ScimReply?> TryChangeAsync(ScimRequest request, long id, List<ScimChange> changes, bool isWhole)
    {
        if (await FindAsync(request, id) is not { } user)
        {
            return ScimReply.NotFound("user");
        }

        var error = user.TryChange(changes, isWhole, out var wanted);
        if ((request.Fault ?? error) is { } fault)
        {
            return ScimReply.Of(fault);
        }

        var (caller, name, cancel) = (request.Caller, wanted.UserName!, request.Cancel);
        if (await lookup.FindUserAsync(caller, user.UserName!, cancel) is not { } account)
        {
            return ScimReply.Stale;
        }

        var renamed = DomainName.FoldAddress(name) == DomainName.FoldAddress(account.Address) ? null
            : await FindAddressAsync(request, name);
        if ((NameOperations.Check(account, wanted.DisplayName) ?? (renamed?.Value is { } address
            ? await renames.CheckAsync(caller, account, name, address.Domain, cancel) : renamed?.Refusal)) is { } no)
        {
            return ScimReply.Of(no);
        }

        using var audit = AuditScope.Empty(caller.Actor);
        var outcome = await writer.ChangeAsync(
            account, (user, wanted), ScimUser.ActiveIn(changes), renamed?.Value, audit, cancel);
        return outcome == ScimOutcome.Namesake ? ScimReply.Of(user.RefuseNamesake()) : ReplyTo(outcome, wanted);
    }

    private async Task DeactivateAsync(ScimRequest request, long id)
    {
        using var audit = AuditScope.Empty(request.Caller.Actor);
        await writer.DeactivateAsync(request.Tenant, id, audit, request.Cancel);
    }

    private async Task<Outcome<HostedAddress>> FindAddressAsync(ScimRequest request, string address) =>
        !MailAddressText.TrySplitNew(address, false, out var localPart, out var name, out var fault)
            ? Refusal.Invalid("The address", fault)
        : await lookup.FindDomainAsync(request.Caller, name, request.Cancel) is { } domain
            ? new HostedAddress(domain, localPart) : Refusal.NotFound("domain", name);

    /// <summary>An imported row number can meet one that a 0.7.0 node hands out. It then names nobody.</summary>
    private async Task<ScimUser?> FindAsync(ScimRequest request, long id) =>
        await store.ListUsersAsync(ScimSelection.ById(request.Tenant, id), 0, 1, request.Cancel) is (1, [var user])
            ? user : null;
}
