namespace MailCluster.Actors.Storage;

/// <summary>
/// Marks writes that nobody is told of, such as statistics, caches and the work of jobs. If a failover loses only such
/// writes, the nodes go on (decision 21). A write with an audit entry is never bookkeeping. Create it in an async
/// method; it applies to everything that the method calls until it is disposed of.
/// </summary>
internal sealed class Bookkeeping : IDisposable
{
    private static readonly AsyncLocal<Bookkeeping?> s_current = new();
    private volatile bool _hasEnded;

    public Bookkeeping() => s_current.Value = this;

    public static bool IsActive => s_current.Value is { _hasEnded: false };

    public void Dispose() => _hasEnded = true;
}
