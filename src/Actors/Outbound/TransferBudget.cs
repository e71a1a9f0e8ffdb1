using MailCluster.Shared;

namespace MailCluster.Actors.Outbound;

/// <summary>
/// Messages that a node sends at once, over all domains: so many in all, and of one tenant so many that others get
/// their turn.
/// </summary>
internal sealed class TransferBudget(int most, int mostPerTenant)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<TenantId, int> _byTenant = [];

    public int Count { get; private set; }

    /// <summary>Less than half is in use, of the node's slots and of the tenant's.</summary>
    public bool HasPlenty(TenantId tenant)
    {
        lock (_gate)
        {
            return Count < most / 2 && _byTenant.GetValueOrDefault(tenant) < mostPerTenant / 2;
        }
    }

    /// <summary>True: <see cref="Return"/> is owed.</summary>
    public bool TryTake(TenantId tenant)
    {
        lock (_gate)
        {
            var own = _byTenant.GetValueOrDefault(tenant);
            if (Count >= most || own >= mostPerTenant)
            {
                return false;
            }

            Count++;
            _byTenant[tenant] = own + 1;
            return true;
        }
    }

    public void Return(TenantId tenant)
    {
        lock (_gate)
        {
            Count--;
            if (--_byTenant[tenant] is var left and 0)
            {
                _byTenant.Remove(tenant);
            }
        }
    }
}
