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
            var problem = obstacle;
            if (obstacle is null && state.Confirmed is not null)
            {
                var resolved = await rules.ResolveAsync(person, state.Confirmed, cancel);
                problem = resolved.Refusal;
            }

            return new RecoveryView(state.Confirmed?.Address, state.Pending, obstacle is null, problem?.Detail);
        });

    /// <summary>Mails a confirmation link. The present address stays in force until that link is used.</summary>
    public Task<Refusal?> ProposeAsync(
        Caller caller, LoginName who, string address, Requester? requester, CancellationToken cancel) =>
        rules.Person(caller, who, Permission.ChangeMailbox, Permission.ChangeTenant, cancel)
        .Validate(() => caller.RequireLasting("set a recovery address"))
        .RunAsync(person => ProposeForAsync(caller, person, address, requester, cancel));

    /// <summary>Only the account's own login may confirm, because a mistyped address is somebody else's.</summary>
    public async Task<Outcome<AccountLink>> FindProposalAsync(Caller caller, string code, CancellationToken cancel)
    {
        var link = await links.FindAsync(Invitations.HashOf(code), AccountLinkKind.Confirmation, cancel);
        if (link is null)
        {
            return LinkRules.Expired;
        }

        var state = await store.FindAsync(link.Person, cancel);
        if (rules.RequireRecovery(link.Person, state) is not null)
        {
            return LinkRules.Expired;
        }

        var target = await rules.ResolveAsync(link.Person, link.SentTo, cancel);
        if (target.IsRefused)
        {
            return LinkRules.Expired;
        }

        if (link.Person.LoginId != caller.LoginId)
        {
            return Refusal.Forbidden("This link is for another account. Log out, and open it again.");
        }

        return link;
    }

    public async Task<Refusal?> ConfirmAsync(Caller caller, string code, CancellationToken cancel)
    {
        var found = await FindProposalAsync(caller, code, cancel);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var link = found.Value;
        if (link.SentTo is not { } address)
        {
            // This cannot happen, because FindProposalAsync refuses a link without an address.
            return null;
        }

        var person = link.Person;
        var state = await store.FindAsync(person, cancel);
        if (state.Confirmed != address)
        {
            await TellOldAddressAsync(person, state, cancel);
        }

        using var audit = caller.Audit("recovery.confirm", person)
            .Set("address", state.Confirmed?.Address, address.Address);
        var wasUsed = await links.UseAsync(
            link, default, session => RecoveryStore.SetAsync(session, person.LoginId, address), CancellationToken.None);
        return wasUsed ? null : LinkRules.Expired;
    }

    /// <summary>Also withdraws an address that is not confirmed yet. It succeeds if there is neither.</summary>
    public Task<Refusal?> RemoveAsync(Caller caller, LoginName who, CancellationToken cancel) =>
        rules.Person(caller, who, Permission.ResetPassword, Permission.ChangeTenant, cancel).RunAsync(async person =>
        {
            if (person.User is not null && caller.RequireForCredentials(person.User) is { } denied)
            {
                return denied;
            }

            var state = await store.FindAsync(person, cancel);
            await TellOldAddressAsync(person, state, cancel);
            using var audit = caller.Audit("recovery.remove", person).Set("address", state.Confirmed?.Address, null);
            await store.RemoveAsync(person.LoginId, CancellationToken.None);
            return null;
        });

    public Task<Outcome<RecoveryPolicyView>> FindPolicyAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancel).RunAsync<RecoveryPolicyView>(async tenant =>
            new RecoveryPolicyView(await store.IsAllowedAsync(tenant.Id, cancel), tenant.Name));

    /// <summary>A ban keeps the addresses, but stops their links at once. A tenant cannot lift the host's.</summary>
    public Task<Refusal?> AllowAsync(Caller caller, string name, bool isAllowed, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancel).RunAsync(async tenant =>
        {
            var before = await store.IsAllowedAsync(tenant.Id, cancel);
            using var audit = caller.Audit("tenant.recovery", tenant.Id, tenant.Name).Set("allowed", before, isAllowed);
            var change = await store.AllowAsync(tenant.Id, isAllowed, caller.IsHost, cancel);
            if (isAllowed && change != DirectoryChange.Done)
            {
                return Refusal.Forbidden("The host has forbidden recovery addresses for this tenant.");
            }

            return null;
        });

    private async Task<Refusal?> ProposeForAsync(
        Caller caller, Invitee person, string address, Requester? requester, CancellationToken cancel)
    {
        var state = await store.FindAsync(person, cancel);
        if (rules.RequireRecovery(person, state) is { } obstacle)
        {
            return obstacle;
        }

        var found = await rules.ResolveAsync(person, address, cancel);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var target = found.Value;
        var isUnchanged = target.Address == state.Confirmed && state.Pending is null;
        if (isUnchanged)
        {
            return null;
        }

        var (link, hash) = invitations.NewLink("recovery/confirm");
        var limited = await mail.SendAsync(
            new(AccountMailKind.Confirmation, person, state, target) { Link = link, Requester = requester }, cancel);
        if (limited is not null)
        {
            return limited;
        }

        using var audit = caller.Audit("recovery.propose", person).Set("pending", state.Pending, address);
        await links.AddAsync(
            new(hash, AccountLinkKind.Confirmation, person, target.Address), time.GetUtcNow() + s_lifetime,
            CancellationToken.None);
        return null;
    }

    /// <summary>It runs before the change, so that a crash cannot leave a change unannounced.</summary>
    private async Task TellOldAddressAsync(Invitee person, RecoveryState state, CancellationToken cancel)
    {
        if (rules.RequireService() is not null)
        {
            return;
        }

        var found = await rules.ResolveAsync(person, state.Confirmed, cancel);
        if (found.Value is { } old)
        {
            _ = await mail.SendAsync(new(AccountMailKind.Change, person, state, old), cancel);
        }
    }
}
