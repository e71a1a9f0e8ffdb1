using MailCluster.Shared;

namespace MailCluster.Web.Hosting;

/// <summary>Bounds the memory of uploads. The slow uploads of one tenant cannot take all slots.</summary>
internal sealed class UploadSlots : IDisposable
{
    private const int SlotsMax = 4;
    private const int OfTenantMax = 2;

    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim _slots = new(SlotsMax);

    /// <summary>Has an entry for each upload of a tenant that runs or waits.</summary>
    private readonly List<TenantId> _tenants = [];

    /// <param name="tenant">Null for the host.</param>
    public async Task<bool> TryTakeAsync(TenantId? tenant, CancellationToken cancellationToken)
    {
        if (tenant is { } id)
        {
            lock (_tenants)
            {
                if (_tenants.Count(other => other == id) >= OfTenantMax)
                {
                    return false;
                }

                _tenants.Add(id);
            }
        }

        var isTaken = false;
        try
        {
            isTaken = await _slots.WaitAsync(WaitMax, cancellationToken);
            return isTaken;
        }
        finally
        {
            if (!isTaken)
            {
                Forget(tenant);
            }
        }
    }

    public void Release(TenantId? tenant)
    {
        Forget(tenant);
        _slots.Release();
    }

    public void Dispose() => _slots.Dispose();

    private void Forget(TenantId? tenant)
    {
        if (tenant is { } id)
        {
            lock (_tenants)
            {
                _tenants.Remove(id);
            }
        }
    }
}
