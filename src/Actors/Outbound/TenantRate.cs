using MailCluster.Actors.Limits;
using MailCluster.Shared;

namespace MailCluster.Actors.Outbound;

/// <summary>Limits how many messages a tenant sends per minute across all nodes.</summary>
/// <param name="perMinute">The limit, or 0 for no limit.</param>
internal sealed class TenantRate(SourceLimits? limits, int perMinute)
{
    /// <summary>The name of the rate window. It cannot clash with a listener's name, which never has a colon.</summary>
    private const string Window = "outbound:";

    /// <summary>
    /// Counts one message. Returns false if the tenant is at its limit or the limit cannot be checked; the message then
    /// waits a little longer.
    /// </summary>
    public async ValueTask<bool> TryTakeAsync(TenantId tenant) =>
        limits is null || perMinute == 0
        || await limits.TakeMessageAsync(Window, RateKey.Of(tenant), perMinute) == RateVerdict.Taken;
}
