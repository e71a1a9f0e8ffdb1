using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>
/// Lets a billing panel open the console for its customer. A link replaces the password, and nothing else. Only the
/// host can make one, because it opens a mailbox without a change that its user would notice.
/// </summary>
internal sealed class LoginLinks(
    LinkRules rules, AccountLinkStore links, Invitations invitations, Authenticator authenticator,
    CallerDirectory lookup, TimeProvider time)
{
    private static readonly TimeSpan s_lifetime = TimeSpan.FromMinutes(1);

    public Task<Outcome<LoginLinkView>> AddAsync(Caller caller, LoginName who, CancellationToken cancel) =>
        rules.Person(caller, who, Permission.ChangeHost, Permission.ChangeHost, cancel)
        .Validate(() => caller.Require(Permission.ChangeHost) ?? rules.RequireService()
            ?? (who.IsAdministrator ? caller.RequireLasting("log in as an administrator") : null))
        .RunAsync<LoginLinkView>(async person =>
        {
            if ((await LoginOfAsync(person, cancel)).Refusal is { } refusal)
            {
                return await lookup.RefuseTerminatedAsync(
                    caller, person.Administrator?.TenantName, person.User?.DomainName, cancel) ?? refusal;
            }

            var ((link, hash), expires) = (invitations.NewLink("login/link"), time.GetUtcNow() + s_lifetime);
            using var audit = caller.Audit("login-link.add", person);
            await links.AddAsync(new(hash, AccountLinkKind.Login, person, null), expires, cancel);
            return new LoginLinkView(link, expires);
        });

    /// <param name="source">The client's IP address, for the audit log.</param>
    public async Task<Outcome<Login>> UseAsync(string code, string source, CancellationToken cancel)
    {
        if (await links.FindAsync(Invitations.HashOf(code), AccountLinkKind.Login, cancel) is not { } link
            || (await LoginOfAsync(link.Person, cancel)).Value is not { } login)
        {
            return LinkRules.Expired;
        }

        using var audit = (login.Caller with { Source = source }).Audit("login-link.use", link.Person);
        return await links.TakeAsync(link, cancel) ? login : LinkRules.Expired;
    }

    private async Task<Outcome<Login>> LoginOfAsync(Invitee person, CancellationToken cancel) =>
        person is { Tenant: null } or { User.IsMaster: true }
            ? Refusal.Forbidden("The staff of the host and users with a master login get no login links.")
        : person.User is not { IsContained: true } && await authenticator.FindAsync(person.LoginId, cancel) is { } login
            && login.Admits(null) ? login
        : Refusal.Conflict(
            "The login is not possible", $"{person.Name} is suspended, contained or shared, or needs single sign-on.");
}
