using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Administrators;
using MailCluster.Admin.Access.PasswordRules;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.Onboarding;

/// <summary>Makes and accepts the links with which people choose their own password.</summary>
internal sealed class Invitations(
    InvitationStore store, PublicEndpoints endpoints, Authenticator authenticator, NewPasswords hasher,
    TimeProvider time, PasswordRuleOperations rule)
{
    public const int HoursMax = 30 * 24;
    private const int DefaultHours = 7 * 24;

    /// <summary>160 bits, so that neither a slow hash nor a limit on attempts is needed.</summary>
    private const int CodeLength = 40;

    private static readonly Refusal s_invalid = new(
        RefusalKind.NotFound, "This link is no longer valid",
        "It has expired, or was used or replaced. If you have chosen a password, log in with it. Otherwise, ask your "
        + "administrator for a new link.");

    /// <summary>Refuses what a person could finish only in the console, if this node has none.</summary>
    public Refusal? RequireConsole() => endpoints.WebOrigin is not null ? null : Refusal.Conflict(
        "There is no console", "People choose their password in the console. Add a listener to Web.Bindings first.");

    public (string Link, byte[] Hash) NewLink(string page = "invitation")
    {
        var code = RandomNumberGenerator.GetHexString(CodeLength, lowercase: true);
        return ($"{endpoints.WebOrigin}/console/{page}?code={code}", HashOf(code));
    }

    /// <summary>A link does not outlast the token that made it.</summary>
    public DateTimeOffset ExpiryFor(Caller caller, int? hours)
    {
        var wanted = time.GetUtcNow().AddHours(hours ?? DefaultHours);
        return caller.Expires < wanted ? caller.Expires.Value : wanted;
    }

    /// <summary>Changes nothing, because mail scanners and chat previews open links too.</summary>
    public async Task<Outcome<Invitee>> FindAsync(string code, CancellationToken cancellationToken) =>
        await store.FindAsync(HashOf(code), cancellationToken) is { } person ? person : s_invalid;

    /// <summary>Sets the password and uses the link up. A second factor stays in force.</summary>
    /// <param name="source">The client's IP address, for the audit log.</param>
    public async Task<Outcome<Login>> AcceptAsync(
        string code, string password, string source, CancellationToken cancellationToken)
    {
        if (await store.FindAsync(HashOf(code), cancellationToken) is not { } person
            || await authenticator.FindAsync(person.LoginId, cancellationToken) is not { } login)
        {
            return s_invalid;
        }

        var caller = login.Caller with { Source = source };
        var hashed = await HashAsync(caller, person, password, cancellationToken);
        if (hashed.Value is not { } keys)
        {
            return hashed.Refusal!;
        }

        using var audit = new AuditScope(caller.Actor, "invitation.accept", person.Tenant, person.Name, caller.Account);
        return await store.AcceptAsync(person, HashOf(code), keys, cancellationToken) == DirectoryChange.Done
            && await authenticator.FindAsync(person.LoginId, cancellationToken) is { } renewed ? renewed : s_invalid;
    }

    /// <summary>Checks and hashes the password that the holder of a link has chosen.</summary>
    public async Task<Outcome<ScramKeys>> HashAsync(
        Caller caller, Invitee person, string password, CancellationToken cancellationToken)
    {
        if ((await rule.CheckAsync(caller, person.Name, password, cancellationToken)
            ?? AdministratorOperations.Check(password)) is { } weak)
        {
            return weak;
        }

        return person.User is null ? await hasher.HashForAdministratorAsync(caller, password, cancellationToken)
            : await hasher.HashAsync(caller, person.User, password, cancellationToken);
    }

    public static byte[] HashOf(string code) => SHA256.HashData(Encoding.UTF8.GetBytes(code));
}
