using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Storage;

/// <summary>
/// Stores imported password hashes and app passwords. Every change is durable when its task completes. It then raises
/// <see cref="IDirectoryStore.Changed"/>, except when it only records the use of an app password.
/// </summary>
public interface IPasswordStore
{
    /// <summary>
    /// Lists the addresses of active users who have an imported password hash and therefore no SCRAM credentials yet.
    /// </summary>
    ValueTask<ImmutableArray<string>> ListWithoutKeysAsync(int limit, CancellationToken cancellationToken);

    /// <summary>Replaces the user's password with an imported hash. App passwords are kept.</summary>
    Task<DirectoryChange> SetForeignHashAsync(
        AccountRecord account, string hash, CancellationToken cancellationToken);

    /// <summary>
    /// Adds an app password. Returns Conflict if the account has changed since the record was read, because the salts
    /// might then differ. Returns AlreadyExists if the name is in use, ignoring case.
    /// </summary>
    /// <param name="password">The app password. Its number is ignored; the store assigns one.</param>
    Task<DirectoryChange> AddAppPasswordAsync(
        AccountRecord account, AppPassword password, CancellationToken cancellationToken);

    Task<DirectoryChange> RemoveAppPasswordAsync(
        AccountRecord account, string name, CancellationToken cancellationToken);

    /// <summary>Records when an app password was used. Does nothing if it has been removed.</summary>
    Task NoteAppPasswordUseAsync(
        AccountId account, int number, DateTimeOffset now, CancellationToken cancellationToken);

    /// <summary>Imports everything in one commit, or nothing if there is any error.</summary>
    Task<ImportResult> ImportAsync(DirectoryImport import, CancellationToken cancellationToken);
}
