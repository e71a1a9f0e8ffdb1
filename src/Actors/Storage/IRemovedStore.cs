using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Storage;

/// <summary>How long removed messages and users are kept for restoring. It applies to both engines.</summary>
/// <param name="MessagesFor">How long removed messages are kept. Zero deletes them immediately.</param>
/// <param name="AccountsFor">
/// How long removed users are kept. Zero deletes them and their mailboxes immediately.
/// </param>
/// <param name="OctetsMax">
/// The maximum bytes of removed messages kept per mailbox. Beyond it, the oldest are deleted.
/// </param>
public sealed record RemovedKeeping(
    TimeSpan MessagesFor = default, TimeSpan AccountsFor = default, long OctetsMax = 1024 * 1024 * 1024);

/// <summary>A removed message that can still be restored.</summary>
/// <param name="Number">
/// Its former number. Numbers are never reused, so it gets a new one when restored (invariant I4).
/// </param>
public sealed record RemovedMessage(
    MessageNumber Number, BodyId Body, uint Octets, uint WireOctets, MessageTraits Traits, DateTimeOffset Received,
    DateTimeOffset Removed)
{
    /// <summary>The prefix of the import key that a restore commits. The message number follows it.</summary>
    internal const string MarkPrefix = "removed ";

    internal FolderId FolderId { get; init; } = FolderId.Inbox;

    /// <summary>Its folder as it is now, or as it was when it was deleted. Null if that was not recorded.</summary>
    internal NewFolder? Folder { get; init; }

    internal MessageAttributes Flags { get; init; }

    internal ImmutableArray<string> Keywords { get; init; } = [];

    /// <summary>
    /// True if a restore has put the message back but was interrupted before taking it off this list.
    /// </summary>
    internal bool IsRestored { get; init; }

    internal static StoreOperation Mark(MailboxId mailbox, MessageNumber number) =>
        new StoreOperation.RecordImport(mailbox, FormattableString.Invariant($"{MarkPrefix}{number.Value}"));
}

/// <summary>A removed user who can still be restored, together with the mailbox.</summary>
public sealed record RemovedAccount(AccountId Id, string Address, DateTimeOffset Removed);

/// <summary>
/// Keeps removed messages and users for a limited time. They are invisible to the rest of the program and count against
/// no quota.
/// </summary>
public interface IRemovedStore
{
    /// <summary>Lists removed messages in ascending order of their former numbers.</summary>
    ValueTask<ImmutableArray<RemovedMessage>> ListMessagesAsync(
        MailboxId mailbox, MessageNumber after, int limit, CancellationToken cancellationToken);

    /// <summary>Drops removed messages that have been restored or are no longer wanted.</summary>
    Task ForgetMessagesAsync(
        MailboxId mailbox, ImmutableArray<MessageNumber> numbers, CancellationToken cancellationToken);

    /// <summary>Lists the removed users of a domain, most recently removed first.</summary>
    ValueTask<ImmutableArray<RemovedAccount>> ListAccountsAsync(
        string domain, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Restores the most recently removed user of this name, with its id, mailbox, forwarding and all settings. If its
    /// domain was removed and added again, the domain's aliases, signing keys and limits are restored too. Returns
    /// AlreadyExists if a user or alias now has the name, and Conflict if the tenant is at its user limit. Returns
    /// NotFound also if the domain now belongs to another tenant (invariant I9).
    /// </summary>
    Task<DirectoryChange> RestoreAccountAsync(string localPart, string domain, CancellationToken cancellationToken);

    /// <summary>
    /// Permanently deletes all removed users of this name, with their mail, and returns how many there were.
    /// </summary>
    Task<int> EraseAccountsAsync(string localPart, string domain, CancellationToken cancellationToken);
}
