using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>Manages recovery addresses. The console asks people for their password before they change theirs.</summary>
internal sealed class RecoveryOperations(
    CallerDirectory lookup, LinkRules rules, RecoveryStore store, AccountLinkStore links, Invitations invitations,
    AccountMail mail, TimeProvider time)
{
    private static readonly TimeSpan s_lifetime = TimeSpan.FromHours(24);

    public Task<Outcome<RecoveryView>> FindAsync(Caller caller, LoginName who, CancellationToken cancel) =>
        rules.Person(caller, who, Permission.ReadMailbox, Permission.ReadAccess, cancel)
        .RunAsync<RecoveryView>(async person =>
        {
            var state = await store.FindAsync(person, cancel);
            var obstacle = rules.RequireRecovery(person, state);
            var problem = obstacle ?? (state.Confirmed is null ? null
                : (await rules.ResolveAsync(person, state.Confirmed, cancel)).Refusal);
            return new RecoveryView(state.Confirmed?.Address, state.Pending, obstacle is null, problem?.Detail);
        });

    /// <summary>Mails a confirmation link. The present address stays in force until that link is used.</summary>
    public Task<Refusal?> ProposeAsync(
        Caller caller, LoginName who, string address, Requester? requester, CancellationToken cancel) =>
        rules.Person(caller, who, Permission.ChangeMailbox, Permission.ChangeTenant, cancel)
        .Validate(() => caller.RequireLasting("set a recovery address")).RunAsync(async person =>
        {
            var state = await store.FindAsync(person, cancel);
            var found = rules.RequireRecovery(person, state) ?? await rules.ResolveAsync(person, address, cancel);
            if (found.Value is not { } target || (target.Address == state.Confirmed && state.Pending is null))
            {
                return found.Refusal;
            }

            var (link, hash) = invitations.NewLink("recovery/confirm");
            if (await mail.SendAsync(
                new(AccountMailKind.Confirmation, person, state, target) { Link = link, Requester = requester }, cancel)
                is { } limited)
            {
                return limited;
            }

            using var audit = caller.Audit("recovery.propose", person).Set("pending", state.Pending, address);
            await links.AddAsync(
                new(hash, AccountLinkKind.Confirmation, person, target.Address), time.GetUtcNow() + s_lifetime,
                CancellationToken.None);
            return null;
        });

    /// <summary>Only the account's own login may confirm, because a mistyped address is somebody else's.</summary>
    public async Task<Outcome<AccountLink>> FindProposalAsync(Caller caller, string code, CancellationToken cancel) =>
        await links.FindAsync(Invitations.HashOf(code), AccountLinkKind.Confirmation, cancel) is not { } link
        || rules.RequireRecovery(link.Person, await store.FindAsync(link.Person, cancel)) is not null
        || (await rules.ResolveAsync(link.Person, link.SentTo, cancel)).IsRefused ? LinkRules.Expired
        : link.Person.LoginId == caller.LoginId ? link
        : Refusal.Forbidden("This link is for another account. Log out, and open it again.");

    public async Task<Refusal?> ConfirmAsync(Caller caller, string code, CancellationToken cancel)
    {
        var found = await FindProposalAsync(caller, code, cancel);
        if (found.Value is not { Person: var person, SentTo: { } address } link)
        {
            return found.Refusal;
        }

        var state = await store.FindAsync(person, cancel);
        if (state.Confirmed != address)
        {
            await TellOldAddressAsync(person, state, cancel);
        }

        using var audit = caller.Audit("recovery.confirm", person)
            .Set("address", state.Confirmed?.Address, address.Address);
        return await links.UseAsync(
            link, default, session => RecoveryStore.SetAsync(session, person.LoginId, address), CancellationToken.None)
            ? null : LinkRules.Expired;
    }

    /// <summary>Also withdraws an address that is not confirmed yet. It succeeds if there is neither.</summary>
    public Task<Refusal?> RemoveAsync(Caller caller, LoginName who, CancellationToken cancel) =>
        rules.Person(caller, who, Permission.ResetPassword, Permission.ChangeTenant, cancel).RunAsync(async person =>
        {
            if (person.User is { } user && caller.RequireForCredentials(user) is { } denied)
            {
                return denied;
            }

            var state = await store.FindAsync(person, cancel);
            await TellOldAddressAsync(person, state, cancel);
            using var audit = caller.Audit("recovery.remove", person).Set("address", state.Confirmed?.Address, null);
            await store.RemoveAsync(person.LoginId, CancellationToken.None);
            return null;
        });

    public Task<Outcome<RecoveryPolicy>> FindPolicyAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancel)
        .RunAsync<RecoveryPolicy>(async tenant => new RecoveryPolicy(await store.IsAllowedAsync(tenant.Id, cancel)));

    /// <summary>A ban keeps the addresses, but stops their links at once. A tenant cannot lift the host's.</summary>
    public Task<Refusal?> AllowAsync(Caller caller, string name, bool isAllowed, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancel).RunAsync(async tenant =>
        {
            var before = await store.IsAllowedAsync(tenant.Id, cancel);
            using var audit = caller.Audit("tenant.recovery", tenant.Id, tenant.Name).Set("allowed", before, isAllowed);
            return await store.AllowAsync(tenant.Id, isAllowed, caller.IsHost, cancel) == DirectoryChange.Done
                || !isAllowed ? null : Refusal.Forbidden("The host has forbidden recovery addresses for this tenant.");
        });

    /// <summary>It runs before the change, so that a crash cannot leave a change unannounced.</summary>
    private async Task TellOldAddressAsync(Invitee person, RecoveryState state, CancellationToken cancel)
    {
        if (rules.RequireService() is null
            && (await rules.ResolveAsync(person, state.Confirmed, cancel)).Value is { } old)
        {
            _ = await mail.SendAsync(new(AccountMailKind.Change, person, state, old), cancel);
        }
    }
}
