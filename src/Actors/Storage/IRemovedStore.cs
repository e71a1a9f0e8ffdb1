using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Storage;

/// <summary>What a store keeps of what was removed; the same for both engines.</summary>
/// <param name="MessagesFor">Zero: a message that is removed is gone.</param>
/// <param name="AccountsFor">Zero: a user who is removed is gone, with the mailbox.</param>
/// <param name="OctetsMax">Most octets of removed messages kept per mailbox: beyond it the oldest go.</param>
public sealed record RemovedKeeping(
    TimeSpan MessagesFor = default, TimeSpan AccountsFor = default, long OctetsMax = 1024 * 1024 * 1024);

/// <summary>A message that can still be brought back.</summary>
/// <param name="Number">It had; none is given twice, so it comes back under another one (I4).</param>
public sealed record RemovedMessage(
    MessageNumber Number, BodyId Body, uint Octets, uint WireOctets, MessageTraits Traits, DateTimeOffset Received,
    DateTimeOffset Removed)
{
    /// <summary>With the number after it, this is the import mark that the commit of a restore writes.</summary>
    internal const string MarkPrefix = "removed ";

    internal FolderId FolderId { get; init; } = FolderId.Inbox;

    /// <summary>Its folder as it is now, or as it was when it was deleted. Null if that was not recorded.</summary>
    internal NewFolder? Folder { get; init; }

    internal MessageAttributes Flags { get; init; }

    internal ImmutableArray<string> Keywords { get; init; } = [];

    /// <summary>A restore has put it back, but was interrupted before it took it off this list.</summary>
    internal bool IsRestored { get; init; }

    internal static StoreOperation Mark(MailboxId mailbox, MessageNumber number) =>
        new StoreOperation.RecordImport(mailbox, FormattableString.Invariant($"{MarkPrefix}{number.Value}"));
}

/// <summary>A user who can still be brought back, with the mailbox as it was.</summary>
public sealed record RemovedAccount(AccountId Id, string Address, DateTimeOffset Removed);

/// <summary>
/// Removed messages and users that are kept for a while. Nothing else of the program sees them, and no quota counts
/// them.
/// </summary>
public interface IRemovedStore
{
    /// <summary>Ascending by the number that they had.</summary>
    ValueTask<ImmutableArray<RemovedMessage>> ListMessagesAsync(
        MailboxId mailbox, MessageNumber after, int limit, CancellationToken cancellationToken);

    /// <summary>These are back, or not wanted.</summary>
    Task ForgetMessagesAsync(
        MailboxId mailbox, ImmutableArray<MessageNumber> numbers, CancellationToken cancellationToken);

    /// <summary>The latest first.</summary>
    ValueTask<ImmutableArray<RemovedAccount>> ListAccountsAsync(
        string domain, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Restores the user of this name that was removed last, with its id, mailbox, forwarding and all settings.
    /// If its domain was removed and added again, the domain's aliases, signing keys and limits return too.
    /// AlreadyExists if a user or an alias has the name by now. NotFound also if the domain belongs to another tenant
    /// by now (I9). Conflict if the tenant has as many users as it may have.
    /// </summary>
    Task<DirectoryChange> RestoreAccountAsync(string localPart, string domain, CancellationToken cancellationToken);

    /// <summary>All of this name that are removed are gone, with their mail. Returns how many.</summary>
    Task<int> EraseAccountsAsync(string localPart, string domain, CancellationToken cancellationToken);
}
