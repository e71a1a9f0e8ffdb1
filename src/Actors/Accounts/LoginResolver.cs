using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Decides whose name a client has typed, for all protocols. A name with "@" is an address. Any other name is a user's
/// login name, or else a local part in the default domain.
/// </summary>
/// <param name="names">Null for a directory without login names and without a default domain.</param>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class LoginResolver(DirectoryCache cache, LoginNameCache? names, AccountOptions options)
{
    private readonly DecoyKeys _decoys = new(options.Iterations, options.DecoySecret);

    public async ValueTask<AccountRecord?> FindAsync(string user, NameUse use, CancellationToken stop)
    {
        var address = await AddressOfAsync(user, stop);
        if (address.Contains('@'))
        {
            return await FindByAddressAsync(address, use, stop);
        }

        if (await HasNamesAsync(stop) && await cache.FirstDomainsAsync(stop) is [var any, ..])
        {
            // A known name takes this read too, so the time of a refusal does not show whether the name exists.
            _ = await FindByAddressAsync($"{user}@{any.Name}", use, stop);
        }

        return null;
    }

    /// <summary>
    /// Returns the address that a name stands for, whether or not that user exists. A name that belongs to no domain is
    /// returned unchanged.
    /// </summary>
    public async ValueTask<string> AddressOfAsync(string user, CancellationToken stop)
    {
        if (user.Contains('@'))
        {
            return user;
        }

        if (names is not null && await names.FindAddressAsync(user, stop) is { } address)
        {
            return address;
        }

        return await FindDefaultDomainAsync(stop) is { } domain ? $"{user}@{domain}" : user;
    }

    /// <summary>
    /// Returns the one spelling of all names of a user, for counting failed logins and for SCRAM's decoy salt.
    /// </summary>
    /// <remarks>
    /// A client can test whether "x" and "x@default.example" share their count or salt. They do for a user of the
    /// default domain, and they do not for a login name. An unknown name therefore behaves like either, by a secret.
    /// </remarks>
    public async ValueTask<string> CanonicalNameOfAsync(string user, CancellationToken stop)
    {
        if (user.Contains('@') || !await HasNamesAsync(stop))
        {
            return await AddressOfAsync(user, stop);
        }

        if (await FindAsync(user, NameUse.Login, stop) is { } account)
        {
            return account.Address;
        }

        return _decoys.SecretBitOf(user) ? user : await AddressOfAsync(user, stop);
    }

    /// <summary>Returns the domain of unknown bare names: the host's default, or else the only domain.</summary>
    public async ValueTask<string?> FindDefaultDomainAsync(CancellationToken stop)
    {
        if (names is not null && await names.ReadSettingsAsync(stop) is { DefaultDomain: { } chosen })
        {
            return chosen;
        }

        return await cache.FirstDomainsAsync(stop) is [var only] ? only.Name : null;
    }

    private async ValueTask<bool> HasNamesAsync(CancellationToken stop) =>
        names is not null && (await names.ReadSettingsAsync(stop)).HasNames;

    private async ValueTask<AccountRecord?> FindByAddressAsync(string address, NameUse use, CancellationToken stop)
    {
        if (!AddressName.TryParse(address, out var name))
        {
            return null;
        }

        var read = await cache.PrefetchAsync(name, use, stop);
        if (await cache.FindDomainAsync(name.Domain, read, stop) is null)
        {
            return null;
        }

        return (await cache.FindNameAsync(name, read, stop)).Account;
    }
}
