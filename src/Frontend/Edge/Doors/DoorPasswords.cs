using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Frontend.Edge.Doors;

/// <summary>
/// Compares a password that the old server has accepted with the user's password here, so that a move can tell whether
/// the user will still be able to log in. If the door keeps passwords, it replaces one that differs.
/// </summary>
internal sealed class DoorPasswords(
    PasswordVerifier verifier, DoorLoginStore logins, MovingLoginStore moving, AccountOptions options)
{
    private static readonly AuditActor Keeper = new("door", AuditActor.HostRole, Source: "");

    /// <param name="recorded">The result of the previous comparison.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask NoteAsync(
        DomainRecord domain, AccountRecord user, string password, DoorPassword recorded, bool keeps)
    {
        if (!user.Allows(MailboxAction.Overwrite) || user.DirectoryKey is not null)
        {
            return;
        }

        var question = new SaslStep.CheckPassword("", user.Address, password);
        var answer = await verifier.CheckAsync(question, PasswordUse.Explanation, CancellationToken.None);
        if (answer is SaslAnswer.Unavailable)
        {
            return;
        }

        var isSame = answer is SaslAnswer.PasswordAccepted;
        if (!isSame && keeps && PasswordText.TryPrepare(password, out _))
        {
            await KeepAsync(domain, user, password);
            await logins.RecordAsync(user.Id, DoorPassword.Kept, user.CredentialVersion + 1, CancellationToken.None);
            return;
        }

        var result = isSame ? DoorPassword.Same : DoorPassword.Differs;
        var isRecorded = result == recorded || (isSame && recorded == DoorPassword.Kept);
        if (!isRecorded)
        {
            await logins.RecordAsync(user.Id, result, user.CredentialVersion, CancellationToken.None);
        }
    }

    /// <summary>The password counts as imported, so that a later list of the old server can still replace it.</summary>
    private async Task KeepAsync(DomainRecord domain, AccountRecord user, string password)
    {
        var keys = await Task.Run(() => PasswordHasher.HashFor(user, password, options.Iterations));
        var kept = new ImportedUser(0, user.LocalPart, user.DomainName, keys, ForeignHash: null);
        using var audit = new AuditScope(Keeper, "user.password", user.Tenant, user.Address, user.Id);
        await moving.ChangeAsync(domain, [Folded.LocalPart(user.LocalPart)], Decide, CancellationToken.None);

        LoginChange Decide(StoredLogin login) => login.Id == user.Id && !login.IsManaged
            ? new(login, login.Record | ImportedLogin.Recorded | ImportedLogin.Password, login.Holders, kept)
            : new(login, login.Record, login.Holders, Password: null);
    }
}
