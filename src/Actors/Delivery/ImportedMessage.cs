using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Delivery;

/// <summary>A message of another server's mailbox, received whole.</summary>
/// <param name="Mailbox">Where it goes.</param>
/// <param name="Key">Names the message at its source: the same one is imported once.</param>
/// <param name="Head">The first octets of the message; its memory is read until the verdict.</param>
/// <param name="Chunks">Number of chunks staged before.</param>
public sealed record ImportedMessage(
    MailboxId Mailbox,
    string Key,
    MessageOrigin Origin,
    BodyId Body,
    ReadOnlyMemory<byte> Head,
    uint Octets,
    int Chunks,
    uint WireOctets)
{
    /// <summary>Null: INBOX, and nothing of what IMAP showed of it is to be kept.</summary>
    public ImportPlace? Place { get; init; }
}

/// <summary>Where a message lay, as IMAP showed it.</summary>
/// <param name="Folder">Here.</param>
/// <param name="UidValidity">See <see cref="MailboxChange.Import"/>, also for the UID.</param>
public sealed record ImportPlace(
    FolderId Folder, UidValidity UidValidity, Uid Uid, ImmutableArray<string> Keywords);
