using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>
/// A folder's changes since a MODSEQ, as read from the store. It may repeat changes and removals that were already
/// seen.
/// </summary>
/// <param name="HighestModSeq">
/// This is read first, so that no change is missed. The rest may include later changes.
/// </param>
/// <param name="Messages">The current state of new and changed messages.</param>
public sealed record FolderDelta(
    ModSeq HighestModSeq,
    Uid UidNext,
    ImmutableArray<string> Keywords,
    ImmutableArray<FolderMessage> Messages,
    ImmutableArray<Uid> Removed);
