using MailCluster.Actors.Profiles;
using MailCluster.Shared;

namespace MailCluster.Actors.JunkControl;

internal static class ListProfiles
{
    /// <summary>Returns the owners that have a sender list or a quarantine. Mail for others is not matched.</summary>
    /// <exception cref="Storage.StoreUnavailableException">The store is unavailable.</exception>
    public static async ValueTask<HashSet<ListOwner>> WithListsAsync(
        this MailProfiles profiles, IEnumerable<ListOwner> owners)
    {
        ListOwner[] all = [.. owners];
        var users = await profiles.FilterAsync(
            all.Where(static one => one.Value > 0).Select(static one => new MailboxId(one.Value)),
            static profile => profile is { HasSenderList: true });
        var tenants = await profiles.FilterAsync(
            all.Where(static one => one.IsTenant).Select(static one => new TenantId(-one.Value)),
            static profile => profile.HasSenderList);
        return [.. users.Select(ListOwner.Of), .. tenants.Select(ListOwner.Of)];
    }
}
