using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>
/// Marks the reads of a search or an export, which get only a share of the database connections. Create it in an async
/// method; it applies to everything that the method calls until it is disposed of.
/// </summary>
internal sealed class BulkReads : IDisposable
{
    private static readonly AsyncLocal<BulkReads?> s_current = new();

    private readonly TenantId _tenant;
    private volatile bool _hasEnded;

    /// <param name="tenant">Null for the host's administrators, who count as one more tenant.</param>
    public BulkReads(TenantId? tenant)
    {
        _tenant = tenant ?? default;
        s_current.Value = this;
    }

    /// <summary>The tenant whose share the caller uses, or null for an ordinary read.</summary>
    public static TenantId? Tenant => s_current.Value is { _hasEnded: false } current ? current._tenant : null;

    /// <summary>Treats the remaining reads of the calling async method as ordinary ones.</summary>
    public static void Suspend() => s_current.Value = null;

    public void Dispose() => _hasEnded = true;
}
