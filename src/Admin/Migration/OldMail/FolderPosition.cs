namespace MailCluster.Admin.Migration.OldMail;

/// <summary>How far a folder of the old server has been read.</summary>
/// <param name="Uid">All messages up to this UID have been handled.</param>
/// <param name="Target">The number of the folder here, or 0.</param>
internal sealed record FolderPosition(uint UidValidity = 0, uint Uid = 0, int Target = 0)
{
    /// <summary>The messages up to this UID have been counted, because they were read before.</summary>
    public uint Counted { get; init; }

    public FolderGap? Gap { get; init; }

    /// <summary>How often the folder has been read again since a new message was missing.</summary>
    public int Rereads { get; init; }

    /// <summary>The wait doubles each time, because a damaged message never comes. The last pass tries too.</summary>
    public bool IsRereadDue(int pass, bool isLastPass) =>
        Gap is { } gap && pass > gap.Pass && (isLastPass || int.Log2(pass - gap.Pass) >= Rereads);
}

/// <summary>The part of a folder in which the old server has withheld messages.</summary>
/// <param name="After">All of them have a higher UID.</param>
/// <param name="Pass">The pass that has found the first one.</param>
/// <param name="Skips">Its share of <see cref="OldMailProgress.SkippedCount"/>.</param>
internal sealed record FolderGap(uint After, int Pass, long Skips);
