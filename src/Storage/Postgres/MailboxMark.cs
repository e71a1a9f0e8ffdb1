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

    /// <summary>True if an earlier unit in the batch removes or marks, so this unit needs a later batch.</summary>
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
