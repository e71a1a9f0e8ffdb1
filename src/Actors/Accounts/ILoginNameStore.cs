using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Accounts;

/// <summary>The user who has a login name.</summary>
internal sealed record LoginNameHolder(AccountId Account, string Address);

/// <summary>What the host has set up for names without a domain.</summary>
/// <param name="HasNames">False if no user has a login name, so that none needs to be looked up.</param>
internal sealed record LoginNameSettings(string? DefaultDomain, bool HasNames);

/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal interface ILoginNameStore
{
    ValueTask<LoginNameSettings> ReadSettingsAsync(CancellationToken cancellationToken);

    /// <summary>Returns null if nobody has the name, or only a removed user.</summary>
    /// <param name="name">In lower case.</param>
    ValueTask<LoginNameHolder?> FindHolderAsync(string name, CancellationToken cancellationToken);
}
