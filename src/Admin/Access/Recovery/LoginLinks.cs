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
        .Validate(() => RequireHost(caller, who))
        .RunAsync<LoginLinkView>(async person =>
        {
            if ((await LoginOfAsync(person, cancel)).Refusal is { } refusal)
            {
                return await lookup.RefuseTerminatedAsync(
                    caller, person.Administrator?.TenantName, person.User?.DomainName, cancel) ?? refusal;
            }

            var (link, hash) = invitations.NewLink("login/link");
            var expires = time.GetUtcNow() + s_lifetime;
            using var audit = caller.Audit("login-link.add", person);
            await links.AddAsync(new(hash, AccountLinkKind.Login, person, null), expires, cancel);
            return new LoginLinkView(link, expires);
        });

    /// <param name="source">The client's IP address, for the audit log.</param>
    public async Task<Outcome<Login>> UseAsync(string code, string source, CancellationToken cancel)
    {
        var link = await links.FindAsync(Invitations.HashOf(code), AccountLinkKind.Login, cancel);
        if (link is null)
        {
            return LinkRules.Expired;
        }

        var found = await LoginOfAsync(link.Person, cancel);
        if (found.Value is not { } login)
        {
            return LinkRules.Expired;
        }

        using var audit = (login.Caller with { Source = source }).Audit("login-link.use", link.Person);
        var isTaken = await links.TakeAsync(link, cancel);
        return isTaken ? login : LinkRules.Expired;
    }

    private Refusal? RequireHost(Caller caller, LoginName who)
    {
        var refusal = caller.Require(Permission.ChangeHost) ?? rules.RequireService();
        if (refusal is null && who.IsAdministrator)
        {
            return caller.RequireLasting("log in as an administrator");
        }

        return refusal;
    }

    private async Task<Outcome<Login>> LoginOfAsync(Invitee person, CancellationToken cancel)
    {
        if (person is { Tenant: null } or { User.IsMaster: true })
        {
            return Refusal.Forbidden("The staff of the host and users with a master login get no login links.");
        }

        if (person.User is not { IsContained: true })
        {
            var login = await authenticator.FindAsync(person.LoginId, cancel);
            if (login is not null && login.Admits(null))
            {
                return login;
            }
        }

        return Refusal.Conflict(
            "The login is not possible", $"{person.Name} is suspended, contained or shared, or needs single sign-on.");
    }
}
