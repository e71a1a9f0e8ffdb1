using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;

namespace MailCluster.Actors.Accounts;

/// <summary>Decides which sessions must be checked after some notices. It serves one pass, on one thread.</summary>
internal sealed class ConcernedUsers
{
    private readonly ChangeLog _logins = new();
    private readonly Notice[] _ofRights;
    private readonly AccountDirectory _directory;

    /// <summary>Null in this set stands for all tenants.</summary>
    private HashSet<TenantId?>? _tenants;

    public ConcernedUsers(IReadOnlyCollection<Notice> notices, AccountDirectory directory)
    {
        _directory = directory;
        _ofRights = [.. notices.Where(static notice => notice.ConcernsRights)];
        foreach (var notice in notices.Where(static notice => notice.ConcernsLogins))
        {
            _logins.Add(notice);
        }
    }

    public bool MayLoseLogin(SaslIdentity user) => HasChanged(user.Account, user.Tenant, user.Address)
        || (user.Delegation is { } other && HasChanged(other.Account, user.Tenant, other.Address));

    /// <summary>A right in another mailbox can depend on any user or group of the tenant.</summary>
    public async ValueTask<bool> MayLoseRightsAsync(SaslIdentity user)
    {
        _tenants ??= await FindTenantsAsync();
        return _tenants.Contains(user.Tenant) || _tenants.Contains(null);
    }

    private bool HasChanged(AccountId account, TenantId tenant, string address) =>
        _logins.Version > 0 && _logins.HasChanged(Dependency.OfLogin(account, tenant, address), since: 0);

    private async ValueTask<HashSet<TenantId?>> FindTenantsAsync()
    {
        HashSet<TenantId?> tenants = [];
        try
        {
            foreach (var notice in _ofRights)
            {
                tenants.Add(await FindTenantAsync(notice));
            }
        }
        catch (StoreUnavailableException)
        {
            tenants.Add(null);
        }

        return tenants;
    }

    /// <summary>Returns null for a domain that no longer exists, which may have belonged to any tenant.</summary>
    private ValueTask<TenantId?> FindTenantAsync(Notice notice) => notice switch
    {
        { Kind: NoticeKind.Tenant } => new(new TenantId(notice.Id)),
        { Domain: "" } => default,
        _ => _directory.FindTenantAsync(notice.Domain, CancellationToken.None),
    };
}
