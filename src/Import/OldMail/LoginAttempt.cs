using System.Net;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Storage.Stores.Migration;
using static System.FormattableString;

namespace MailCluster.Import.OldMail;

/// <summary>
/// Counts a login at an old server as failed until it succeeds, so that nobody can test stolen passwords here. A
/// connection that fails counts too, which limits port scans.
/// </summary>
internal sealed class LoginAttempt(OldMailFailureStore store, OldMailOptions options, AccountRecord user)
{
    private const int Ipv6NetworkBytes = 8;

    private readonly List<string> _counted = [];

    public async Task<bool> TryBeginAsync(CancellationToken cancel) =>
        await TryCountAsync(Invariant($"user {user.Id.Value}"), options.FailedLoginsPerUser, cancel)
        && await TryCountAsync(Invariant($"tenant {user.Tenant.Value}"), options.FailedLoginsPerTenant, cancel);

    /// <summary>The server is counted by its address or IPv6 network, because it can have many names.</summary>
    public Task<bool> TryReachAsync(IPAddress server, CancellationToken cancel)
    {
        var network = Convert.ToHexString([.. server.GetAddressBytes().Take(Ipv6NetworkBytes)]);
        return TryCountAsync($"server {network}", options.FailedLoginsPerServer, cancel);
    }

    public async Task TakeBackAsync(CancellationToken cancel)
    {
        foreach (var subject in _counted)
        {
            await store.TakeBackAsync(subject, cancel);
        }

        _counted.Clear();
    }

    private async Task<bool> TryCountAsync(string subject, int limit, CancellationToken cancel)
    {
        if (await store.TryCountAsync(subject, limit, cancel))
        {
            _counted.Add(subject);
            return true;
        }

        await TakeBackAsync(cancel);
        return false;
    }
}
