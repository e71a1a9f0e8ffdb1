using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Accounts;

/// <summary>Checks the passwords of users whose tenant keeps them in an LDAP directory.</summary>
internal interface IDirectoryLogins
{
    /// <param name="account">A user with a <see cref="AccountRecord.DirectoryKey"/>.</param>
    /// <returns>Whether the directory accepts the password, or null if the directory is unavailable.</returns>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    Task<bool?> CheckAsync(AccountRecord account, string password, CancellationToken cancellationToken);
}
