using MailCluster.Actors.Limits;
using MailCluster.Shared;

namespace MailCluster.Actors.Outbound;

/// <summary>How many messages of one tenant leave in a minute, over all nodes.</summary>
/// <param name="perMinute">0: no limit.</param>
internal sealed class TenantRate(SourceLimits? limits, int perMinute)
{
    /// <summary>Name of the rate window. It cannot clash with a binding's name, which has no colon.</summary>
    private const string Window = "outbound:";

    /// <summary>False as well while nobody can say: the message waits a little longer.</summary>
    public async ValueTask<bool> TryTakeAsync(TenantId tenant) =>
        limits is null || perMinute == 0
        || await limits.TakeMessageAsync(Window, RateKey.Of(tenant), perMinute) == RateVerdict.Taken;
}
