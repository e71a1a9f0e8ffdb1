namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>The messages that were added, removed or changed between two views of a folder.</summary>
public sealed class FolderDifference
{
    /// <summary>The indexes of removed messages in the old view, ascending.</summary>
    public List<int> Removed { get; } = [];

    /// <summary>The indexes in the new view of messages whose flags or keywords changed, ascending.</summary>
    public List<int> Changed { get; } = [];

    /// <summary>The number of new messages at the end of the new view.</summary>
    public int Added { get; set; }

    public bool IsNone => Removed.Count == 0 && Changed.Count == 0 && Added == 0;
}
