namespace MailCluster.Storage.Postgres;

/// <summary>
/// Estimates the number of spool rows. All nodes write to the spool, so it is counted periodically, and adjusted in
/// between by this node's own commits.
/// </summary>
internal sealed class SpoolCount
{
    /// <summary>
    /// Counts up to 10,000 rows, and takes a larger number from the server's statistics. The statement is also the
    /// database's health check, so its cost must not grow with a backlog. A crash of the server resets the number of
    /// live rows; until the next ANALYZE, the planner's older estimate stands in for it.
    /// </summary>
    public const string Query =
        """
        SELECT CASE WHEN counted < 10000 THEN counted
            WHEN pg_stat_get_live_tuples(c.oid) >= counted THEN pg_stat_get_live_tuples(c.oid)
            ELSE greatest(counted, c.reltuples::bigint) END
        FROM (SELECT count(*) AS counted FROM (SELECT FROM spool LIMIT 10000) s) n, pg_class c
        WHERE c.oid = 'spool'::regclass
        """;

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
