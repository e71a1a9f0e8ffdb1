using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Delivery;

/// <summary>A fully received message from a mailbox on another server.</summary>
/// <param name="Mailbox">The target mailbox.</param>
/// <param name="Key">Identifies the message at its source, so that it is imported only once.</param>
/// <param name="Head">The first bytes of the message. They must not be modified until the verdict is known.</param>
/// <param name="Chunks">The number of chunks already staged.</param>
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
    /// <summary>The IMAP folder and attributes to preserve. If null, the message goes to INBOX without them.</summary>
    public ImportPlace? Place { get; init; }

    /// <inheritdoc cref="MailboxChange.Import.Note"/>
    internal string? Note { get; init; }
}

/// <summary>The folder, UID and keywords that a message had on the source IMAP server.</summary>
/// <param name="Folder">The corresponding folder on this server.</param>
/// <param name="UidValidity">See <see cref="MailboxChange.Import"/>, which also explains the UID.</param>
public sealed record ImportPlace(
    FolderId Folder, UidValidity UidValidity, Uid Uid, ImmutableArray<string> Keywords);
