using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Sharing.SharedMailboxes;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Access.AppPasswords;

/// <summary>Manages app passwords: one password per device, each of which can be revoked on its own.</summary>
internal sealed class AppPasswordOperations(
    CallerDirectory lookup, IPasswordStore passwords, NewPasswords hasher, PublicEndpoints endpoints, TimeProvider time)
{
    public Task<Outcome<Page<AppPasswordView>>> ListAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken).SelectAsync(account =>
            new Page<AppPasswordView>(
                [.. account.AppPasswords.Select(one => new AppPasswordView(one.Name, one.Created, one.LastUsed))],
                null));

    public async Task<Outcome<MadeAppPassword>> AddAsync(
        Caller caller, string address, NewAppPassword wanted, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeMailbox) is { } denied)
        {
            return denied;
        }

        var name = wanted.Name.Trim();
        if (name.Length is 0 or > AppPassword.NameLengthMax || PasswordText.HasControl(name))
        {
            return Refusal.Invalid(
                "The name", $"Use 1 to {AppPassword.NameLengthMax} characters and no control characters.");
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } account)
        {
            return Refusal.NotFound("user", address);
        }

        if (SharedMailboxOperations.RefuseCredential(account) is { } shared)
        {
            return shared;
        }

        if (account.AppPasswords.Length >= AppPassword.CountMax)
        {
            return Refusal.Full(
                "Too many app passwords",
                $"{account.Address} has {AppPassword.CountMax}; revoke one that is no longer used.");
        }

        var password = GeneratedPassword.Make();
        var keys = await HashAsync(caller, account, password, cancellationToken);
        using var audit = caller.Audit("app-password.add", account).Set("name", null, name);
        var change = await passwords.AddAppPasswordAsync(
            account, new AppPassword(0, name, keys, time.GetUtcNow(), null), cancellationToken);
        return change switch
        {
            DirectoryChange.Done => new MadeAppPassword(name, password)
            {
                JmapToken = endpoints.ServesJmap ? PasswordToken.Write(account.Address, password) : null,
            },
            DirectoryChange.AlreadyExists =>
                Refusal.Exists("The name is taken", $"{account.Address} has an app password {name}."),
            _ => Refusal.Changed("The user was changed by another request"),
        };
    }

    public Task<Refusal?> RevokeAsync(
        Caller caller, string address, string name, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ResetPassword, address, cancellationToken).RunAsync(async account =>
        {
            using var audit = caller.Audit("app-password.revoke", account).Set("name", name, null);
            var change = await passwords.RemoveAppPasswordAsync(account, name, cancellationToken);
            return change == DirectoryChange.Done ? null : Refusal.NotFound("app password", name);
        });

    private Task<ScramKeys> HashAsync(
        Caller caller, AccountRecord account, string password, CancellationToken cancellationToken)
    {
        if (account.Keys is { } own)
        {
            return hasher.RunAsync(
                caller, _ => ScramSha256.Derive(password, own.Salt.AsSpan(), own.Iterations), cancellationToken);
        }

        return hasher.HashAsync(caller, account, password, cancellationToken);
    }
}
