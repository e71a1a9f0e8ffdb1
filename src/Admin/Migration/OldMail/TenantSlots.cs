using MailCluster.Shared;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>Bounds the requests that wait for foreign servers on a node. One tenant cannot take all slots.</summary>
internal sealed class TenantSlots(int perTenantMax, int totalMax)
{
    private readonly Lock _gate = new();
    private readonly List<TenantId> _running = [];

    public bool TryEnter(TenantId tenant)
    {
        lock (_gate)
        {
            var hasRoom = _running.Count < totalMax && _running.Count(each => each == tenant) < perTenantMax;
            if (hasRoom)
            {
                _running.Add(tenant);
            }

            return hasRoom;
        }
    }

    public void Leave(TenantId tenant)
    {
        lock (_gate)
        {
            _running.Remove(tenant);
        }
    }
}
