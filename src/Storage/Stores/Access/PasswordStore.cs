using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Access;

internal sealed class PasswordStore(ISqlEngine engine, TimeProvider time) : IPasswordStore
{
    /// <summary>A condition on a row of account: it has no password of any kind.</summary>
    public const string HasNoPassword = "stored_key IS NULL AND foreign_hash IS NULL AND app_passwords IS NULL";

    // Suspended users cannot log in, so they are left out.
    private const string ListWithoutKeys =
        "SELECT a.local_part || '@' || d.name FROM account a JOIN domain d ON d.id = a.domain "
        + "JOIN tenant t ON t.id = a.tenant "
        + $"WHERE a.foreign_hash IS NOT NULL AND NOT {AccountStateSql.IsSuspended} LIMIT $1";

    private const string SetForeignHash =
        "UPDATE account SET must_change_password = 0, "
        + "foreign_hash = $1, stored_key = NULL, server_key = NULL, salt = CASE WHEN "
        + "app_passwords IS NULL THEN NULL ELSE salt END, credential_version = credential_version + 1 WHERE id = $2";

    private const string AddAppPassword =
        "UPDATE account SET app_passwords = $1, salt = $2, iterations = $3, credential_version = "
        + "credential_version + 1 WHERE id = $4";

    private const string RemoveAppPassword =
        "UPDATE account SET app_passwords = $1, credential_version = credential_version + 1 WHERE id = $2";

    public ValueTask<ImmutableArray<string>> ListWithoutKeysAsync(int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(ListWithoutKeys, static row => row.Text(0), limit), cancellationToken);

    public Task<DirectoryChange> SetForeignHashAsync(
        AccountRecord account, string hash, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(account), ChangeNotice.Of(account, Topics.Private),
            async session => await session.ChangeRowAsync(
                SetForeignHash,
                await CredentialWriter.TextAsync(session, CredentialColumn.ImportedHash, hash).ConfigureAwait(false),
                account.Id.Value).ConfigureAwait(false),
            cancellationToken);

    public Task<DirectoryChange> AddAppPasswordAsync(
        AccountRecord account, AppPassword password, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(account), ChangeNotice.Of(account, Topics.Private),
            async session =>
            {
                if (await LockAsync(session, account).ConfigureAwait(false) is not { } current
                    || current.CredentialVersion != account.CredentialVersion)
                {
                    return DirectoryChange.Conflict;
                }

                var change = SavedAppPasswords.Add(current, password, out var all);
                return change != DirectoryChange.Done ? change : await session.ChangeRowAsync(
                    AddAppPassword, await TextAsync(session, all).ConfigureAwait(false), password.Keys.Salt.ToArray(),
                    password.Keys.Iterations, account.Id.Value).ConfigureAwait(false);
            },
            cancellationToken);

    public Task<DirectoryChange> RemoveAppPasswordAsync(
        AccountRecord account, string name, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(account), ChangeNotice.Of(account, Topics.Private),
            async session =>
            {
                if (await LockAsync(session, account).ConfigureAwait(false) is not { } current)
                {
                    return DirectoryChange.NotFound;
                }

                var change = SavedAppPasswords.Remove(current, name, out var left);
                return change != DirectoryChange.Done ? change : await session.ChangeRowAsync(
                    RemoveAppPassword, await TextAsync(session, left).ConfigureAwait(false), account.Id.Value)
                    .ConfigureAwait(false);
            },
            cancellationToken);

    // Logins are frequent, so this locks only the account's row and holds no connection to wait for it.
    // The next login notes a use that has failed. The value stays sealed or plain, as it was.
    public Task NoteAppPasswordUseAsync(
        AccountId account, int number, DateTimeOffset now, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
                await session.FindAsync(
                    "SELECT app_passwords FROM account WHERE id = $1 AND app_passwords IS NOT NULL FOR UPDATE NOWAIT",
                    static row => row.Text(0), account.Value).ConfigureAwait(false) is { } stored
                && CredentialColumn.AppPasswords.Open(session.Secrets.Key, stored) is { } json
                && new CredentialWriter(CredentialColumn.IsSealed(stored) ? session.Secrets.Key : null)
                    .Text(CredentialColumn.AppPasswords, SavedAppPasswords.WithUse(json, number, now)) is { } noted
                && await session.RunAsync("UPDATE account SET app_passwords = $1 WHERE id = $2", noted, account.Value)
                    .ConfigureAwait(false) > 0,
            cancellationToken);

    public Task<ImportResult> ImportAsync(DirectoryImport import, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            UserImport.ScopeOf(import), session => UserImport.RunAsync(session, import, time.GetUtcNow()),
            result => !result.Faults.IsEmpty || import.IsDryRun ? default : UserImport.NoticeOf(import),
                cancellationToken);

    private static ValueTask<string?> TextAsync(ISqlSession session, ImmutableArray<AppPassword> passwords) =>
        CredentialWriter.TextAsync(session, CredentialColumn.AppPasswords, SavedAppPasswords.Write(passwords));

    /// <summary>
    /// Locks the account against <see cref="NoteAppPasswordUseAsync"/> and reads it again. Returns null if it was
    /// removed, even if another account has its name now.
    /// </summary>
    private static async ValueTask<AccountRecord?> LockAsync(ISqlSession session, AccountRecord known)
    {
        // This fails on a node without the key, which would otherwise find no app password to revoke.
        _ = await CredentialWriter.OpenAsync(session).ConfigureAwait(false);
        _ = await session.NumberAsync("SELECT id FROM account WHERE id = $1 FOR UPDATE", known.Id.Value)
            .ConfigureAwait(false);
        var found = await session.FindAccountAsync(known.LocalPart, known.DomainName).ConfigureAwait(false);
        return found?.Id == known.Id ? found : null;
    }
}
