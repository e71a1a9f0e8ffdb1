using MailCluster.Shared;

namespace MailCluster.Admin.Operations;

/// <summary>
/// Limits the exports that one node runs at a time. A slow download holds its slot, so one tenant's users get only a
/// few, and some are kept for the host.
/// </summary>
internal sealed class ExportSlots
{
    private const int AllMax = 8;
    private const int KeptForHost = 2;
    private const int PerTenantMax = 2;

    private readonly Lock _gate = new();
    private readonly List<TenantId?> _holders = [];

    /// <param name="tenant">The caller's tenant, or null for the host.</param>
    public bool TryTake(TenantId? tenant)
    {
        lock (_gate)
        {
            var isFree = tenant is null
                ? _holders.Count < AllMax
                : _holders.Count < AllMax - KeptForHost && _holders.Count(holder => holder == tenant) < PerTenantMax;
            if (isFree)
            {
                _holders.Add(tenant);
            }

            return isFree;
        }
    }

    public void Release(TenantId? tenant)
    {
        lock (_gate)
        {
            _holders.Remove(tenant);
        }
    }
}
