using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Mailboxes.Emails;

/// <summary>Recognizes drafts. Not every client sets the flag.</summary>
internal static class DraftRule
{
    /// <param name="folder">Null if the folder has been deleted.</param>
    public static bool IsDraft(MessageAttributes flags, FolderRow? folder) =>
        flags.HasFlag(MessageAttributes.Draft) || (folder is not null && FolderPlan.IsFor(folder, SpecialUses.Drafts));
}
