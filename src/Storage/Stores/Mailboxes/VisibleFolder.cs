namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>
/// SQL fragments for a folder's counters as clients see them. While a large COPY into the folder is unfinished, these
/// are the values from before the COPY (see the table unfinished_copy).
/// </summary>
internal static class VisibleFolder
{
    /// <summary>The FROM clause. The folder table has the alias "f".</summary>
    public const string Tables = "folder f " + JoinCopy;

    public const string JoinCopy =
        "LEFT JOIN unfinished_copy c ON c.mailbox = f.mailbox AND c.folder = f.id AND c.uid_end = f.uid_next";

    public const string UidNext = "coalesce(c.uid_next, f.uid_next)";

    public const string HighestModSeq = "coalesce(c.highest_modseq, f.highest_modseq)";

    public const string Messages = "coalesce(c.messages, f.messages)";
}
