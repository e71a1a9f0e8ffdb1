namespace MailCluster.Storage.Postgres;

/// <summary>The state of one mailbox within the batch that is being built.</summary>
internal struct MailboxMark
{
    private int _closedBy = -1;

    public MailboxMark()
    {
    }

    public long Number { get; set; } = long.MinValue;

    public long ModSeq { get; set; } = long.MinValue;

    public bool IsRemoving { get; set; }

    /// <summary>
    /// True if this write batch must wait for the next transaction. That happens when an earlier write batch has an
    /// operation on the mailbox that is written last, such as a deletion or a quota warning.
    /// </summary>
    public readonly bool IsClosedBefore(int unit) => _closedBy >= 0 && _closedBy != unit;

    public bool TryClose(int unit)
    {
        if (IsClosedBefore(unit))
        {
            return false;
        }

        _closedBy = unit;
        return true;
    }
}
