namespace MailCluster.Actors.JunkControl;

/// <summary>
/// The number of spool rows that are in quarantine, which do not count as queued mail. Changes by other nodes show
/// within a minute.
/// </summary>
internal sealed class QuarantineSize
{
    private long _rows;

    public long Rows
    {
        get => Math.Max(Volatile.Read(ref _rows), 0);
        set => Volatile.Write(ref _rows, value);
    }

    public void Add(long rows) => Interlocked.Add(ref _rows, rows);

    /// <summary>Returns how many of all spool rows are waiting for delivery.</summary>
    public long Queued(long spoolRows) => Math.Max(spoolRows - Rows, 0);
}
