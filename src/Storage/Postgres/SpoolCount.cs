namespace MailCluster.Storage.Postgres;

/// <summary>
/// Holds the number of spool rows. All nodes write to the spool, so its counter is read periodically, and adjusted in
/// between by this node's own commits.
/// </summary>
internal sealed class SpoolCount
{
    private const int DisturbedMax = 6;

    private readonly Lock _gate = new();
    private long _count;
    private long _begun;
    private int _underWay;
    private int _disturbed;

    public long Value => Math.Max(0, Volatile.Read(ref _count));

    /// <summary>Call before a commit that changes the spool.</summary>
    public void Begin()
    {
        lock (_gate)
        {
            _begun++;
            _underWay++;
        }
    }

    /// <param name="by">The change in the number of rows, or 0 if the commit failed.</param>
    public void End(long by)
    {
        lock (_gate)
        {
            _count += by;
            _underWay--;
        }
    }

    /// <summary>
    /// Call before counting, and pass the result to <see cref="Counted"/>. Null if a commit is running.
    /// </summary>
    public long? Mark()
    {
        lock (_gate)
        {
            return _underWay == 0 ? _begun : null;
        }
    }

    /// <summary>
    /// Stores a new count. A count that overlapped a local commit may or may not include it, so it is used only after
    /// several such counts in a row.
    /// </summary>
    public void Counted(long count, long? mark)
    {
        lock (_gate)
        {
            if (_begun == mark || ++_disturbed == DisturbedMax)
            {
                _count = count;
                _disturbed = 0;
            }
        }
    }
}
