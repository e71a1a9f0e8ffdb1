using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>Lets people who have forgotten their password choose a new one through their recovery address.</summary>
internal sealed class PasswordResets(
    LinkRules rules, RecoveryStore store, AccountLinkStore links, AccountDirectory directory,
    AdministratorStore administrators, Authenticator authenticator, Invitations invitations, AccountMail mail,
    ResetNotices notices, TimeProvider time)
{
    /// <summary>Greylisting can delay the message for a good part of this time.</summary>
    private static readonly TimeSpan s_lifetime = TimeSpan.FromHours(1);

    /// <summary>Anybody can use up the daily limit. The last link must work until the next can be sent.</summary>
    private static readonly TimeSpan s_lastLifetime = TimeSpan.FromHours(24);

    /// <summary>
    /// Mails a link for the user and for the administrator of this name, where the rules allow it. Earlier links stay
    /// valid. The duration shows whether the name exists, so no response may wait for this method.
    /// </summary>
    public async Task SendAsync(string name, Requester requester, CancellationToken cancel)
    {
        if (name.Length is 0 or > 320 || PasswordText.HasControl(name))
        {
            return;
        }

        if (await directory.FindLoginAsync(name, cancel) is { } user)
        {
            await SendAsync(new Invitee(user), requester, cancel);
        }

        if (await administrators.FindAsync(name, cancel) is { } administrator)
        {
            await SendAsync(new Invitee(null, administrator), requester, cancel);
        }
    }

    /// <summary>Changes nothing, because mail scanners open links too.</summary>
    public async Task<Outcome<AccountLink>> FindAsync(string code, CancellationToken cancel) =>
        await links.FindAsync(Invitations.HashOf(code), AccountLinkKind.Reset, cancel) is { } link
        && await TargetOfAsync(link.Person, await store.FindAsync(link.Person, cancel), cancel) is { } target
        && target.Address == link.SentTo ? link : LinkRules.Expired;

    /// <summary>Sets the password, which ends the person's sessions and other links. It logs nobody in.</summary>
    public async Task<Refusal?> ResetAsync(string code, string password, string source, CancellationToken cancel)
    {
        if ((await FindAsync(code, cancel)).Value is not { Person: var person } link
            || await authenticator.FindAsync(person.LoginId, cancel) is not { } login)
        {
            return LinkRules.Expired;
        }

        var caller = login.Caller with { Source = source };
        var hashed = await invitations.HashAsync(caller, person, password, cancel);
        if (hashed.Value is not { } keys)
        {
            return hashed.Refusal;
        }

        using var audit = caller.Audit(person.User is null ? "admin.password" : "user.password", person)
            .Set("recovered", null, true);
        var isReset = await links.UseAsync(
            link, ChangeNotice.Of(person.User, Topics.Private),
            session => InvitationStore.TrySetKeysAsync(session, person, keys), cancel);
        if (!isReset)
        {
            return LinkRules.Expired;
        }

        try
        {
            await notices.SendAsync(person, link.SentTo!.Address);
        }
        catch (StoreUnavailableException)
        {
            // The password is set and the link is used, so the person must not see an error. The audit log has it.
        }

        return null;
    }

    private async Task<LinkTarget?> TargetOfAsync(Invitee person, RecoveryState state, CancellationToken cancel) =>
        (rules.RequireRecovery(person, state) ?? await rules.ResolveAsync(person, state.Confirmed, cancel)).Value;

    private async Task SendAsync(Invitee person, Requester requester, CancellationToken cancel)
    {
        var state = await store.FindAsync(person, cancel);
        if (await TargetOfAsync(person, state, cancel) is not { } target)
        {
            return;
        }

        var ((url, hash), isStored) = (invitations.NewLink("recovery/reset"), false);
        var link = new AccountLink(hash, AccountLinkKind.Reset, person, target.Address);
        var message = new AccountMessage(AccountMailKind.Reset, person, state, target)
        {
            Link = url, Requester = requester, LastsDay = await mail.MayBeLastResetAsync(person, cancel),
        };
        if (await mail.SendAsync(message, StoreAsync, cancel) is not null && isStored)
        {
            _ = await links.TakeAsync(link, cancel);
        }

        // A failure is not shown to the requester, so the link must work before its message leaves.
        async Task StoreAsync()
        {
            using var audit = requester.CallerFor(person).Audit("recovery.request", person);
            await links.AddAsync(link, time.GetUtcNow() + (message.LastsDay ? s_lastLifetime : s_lifetime), cancel);
            isStored = true;
        }
    }
}
