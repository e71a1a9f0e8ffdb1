using MailCluster.Admin.Access.Administrators;
using MailCluster.Admin.Access.WaysIn;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>Mails an invitation. The caller never sees the link, so using it proves the address.</summary>
internal sealed class MailedInvitations(
    LinkRules rules, AccessOperations access, Invitations invitations, InvitationStore store, RecoveryStore recovery,
    AccountLinkStore links, AccountMail mail, WayInOperations ways)
{
    public Task<Outcome<InvitationMailView>> SendAsync(
        Caller caller, LoginName who, InvitationMailRequest request, CancellationToken cancel) =>
        rules.Person(caller, who, Permission.ResetPassword, Permission.ChangeTenant, cancel)
        .Validate(() => access.Check(caller, new([], ValidHours: request.ValidHours)))
        .Validate(() => !request.UseForRecovery ? null
            : caller.Require(Permission.ChangeTenant) ?? caller.RequireLasting("set a recovery address"))
        .RunAsync<InvitationMailView>(async person =>
        {
            var state = await recovery.FindAsync(person, cancel);
            var found = RequireRight(caller, person)
                ?? (request is { To: not null, UseForRecovery: false }
                    ? rules.RequirePassword(person) : rules.RequireRecovery(person, state))
                ?? (request.To is { } to
                    ? await rules.ResolveAsync(person, to, cancel)
                    : await rules.ResolveAsync(person, state.Confirmed, cancel));
            if (found.Value is not { Address: var address } target)
            {
                return found.Refusal!;
            }

            var ((link, hash), expires) = (invitations.NewLink(), invitations.ExpiryFor(caller, request.ValidHours));
            var confirms = request.UseForRecovery && state.Confirmed is null;
            var message = new AccountMessage(AccountMailKind.Invitation, person, state, target)
            {
                Link = link, Expires = expires, Confirms = confirms,
            };
            if (await mail.SendAsync(message, cancel) is { } limited)
            {
                return limited;
            }

            if (confirms)
            {
                await links.AddAsync(
                    new(hash, AccountLinkKind.Invitation, person, address), expires, CancellationToken.None);
            }
            else if (request.UseForRecovery && state.Confirmed != address)
            {
                caller.Warn($"{person.Name} keeps the present recovery address.");
            }

            using var audit = caller.Audit("invitation.mail", person).Set("to", null, address.Address)
                .Set("expires", null, expires).Set("useForRecovery", null, confirms);
            await store.AddAsync([(person with { Maker = caller.Maker }, hash)], expires, CancellationToken.None);
            await ways.AfterPasswordAsync(caller, [person], ends: false, cancel);
            return new InvitationMailView(address.Address, expires);
        });

    /// <summary>Nobody may replace their own password without giving the present one.</summary>
    private static Refusal? RequireRight(Caller caller, Invitee person) =>
        person.LoginId == caller.LoginId ? Refusal.Forbidden("You cannot invite yourself.")
        : person.User is { } user ? caller.RequireForCredentials(user) : AdministratorOperations.RequireLasting(caller);
}
