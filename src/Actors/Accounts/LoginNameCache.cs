using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Accounts;

/// <summary>Declares login names and the default domain in the <see cref="ProfileCache"/>.</summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class LoginNameCache(ILoginNameStore store, ProfileCache cache)
{
    private const int HolderBytes = 40;

    /// <summary>A restore or an import brings login names along, and its notice names only users or domains.</summary>
    private static readonly Dependency[] OfAnyUser =
        [Dependency.Any(NoticeKind.Account, Topics.Directory), Dependency.Any(NoticeKind.Domain, Topics.Directory)];

    private readonly ProfileTable<bool, LoginNameSettings> _settings = new(cache, "login name settings")
    {
        Read = (_, cancellationToken) => store.ReadSettingsAsync(cancellationToken),
        DependsOn = static (_, _) => [Dependency.Any(NoticeKind.Host, Topics.Private), .. OfAnyUser],
        SizeOf = static (_, settings) => new(EntrySize.Of(settings.DefaultDomain)),
    };

    private readonly ProfileTable<string, LoginNameHolder?> _holders = new(cache, "login names")
    {
        Read = store.FindHolderAsync,
        DependsOn = static (_, holder) =>
            holder is null ? OfAnyUser : [Dependency.Of(holder.Account), .. Dependency.OfName(holder.Address)],
        SizeOf = static (name, holder) => holder is null
            ? EntrySize.OfMissing(name) : new(HolderBytes + EntrySize.Of(name) + EntrySize.Of(holder.Address)),
    };

    public ValueTask<LoginNameSettings> ReadSettingsAsync(CancellationToken cancellationToken) =>
        _settings.GetSharedAsync(true, cancellationToken);

    /// <summary>Returns the address of the user who has this login name, or null.</summary>
    public async ValueTask<string?> FindAddressAsync(string name, CancellationToken cancellationToken)
    {
        if (LoginNameText.Fold(name) is not { } folded || !(await ReadSettingsAsync(cancellationToken)).HasNames)
        {
            return null;
        }

        return (await _holders.GetAsync(folded, cancellationToken))?.Address;
    }
}
