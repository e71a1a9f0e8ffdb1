using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.LoginNames;

/// <summary>Finds the users of the default domain whose local part becomes another user's login name.</summary>
internal sealed class HiddenLogins(AccountDirectory directory, LoginNameStore store)
{
    /// <summary>Returns the addresses of these users by the login name.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<Dictionary<string, string>> ListAsync(WantedLoginName[] wanted, CancellationToken cancel)
    {
        if (await directory.FindDefaultDomainAsync(cancel) is not { } name
            || await directory.FindHostedAsync(name, cancel) is not { } domain)
        {
            return [];
        }

        var ofOthers = wanted.Where(one => one.Domain?.Id != domain.Id || Folded.LocalPart(one.LocalPart) != one.Name);
        var users = await store.ListUsersAsync(domain.Id, [.. ofOthers.Select(static one => one.Name)], cancel);
        return users.ToDictionary(static user => user, user => $"{user}@{domain.Name}");
    }
}
