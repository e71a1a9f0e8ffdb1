using MailCluster.Shared;

namespace MailCluster.Actors.Accounts;

/// <summary>Checks the passwords that webmail receives for a console session (decision 110).</summary>
internal interface IWebmailPasswords
{
    /// <summary>Returns whether the password belongs to a valid session of the user, and counts that as use.</summary>
    /// <exception cref="Storage.StoreUnavailableException">The store is unavailable.</exception>
    Task<bool> CheckAsync(AccountId user, string password, CancellationToken cancellationToken);
}
