using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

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
    DateTimeOffset Removed);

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
    /// The one of this name that was removed last is a user again, with number, password and mailbox. AlreadyExists
    /// when a user or an alias has the name by now; NotFound as well when the domain is another tenant's by now (I9);
    /// Conflict when the tenant has as many users as it may have.
    /// </summary>
    Task<DirectoryChange> RestoreAccountAsync(string localPart, string domain, CancellationToken cancellationToken);

    /// <summary>All of this name that are removed are gone, with their mail. Returns how many.</summary>
    Task<int> EraseAccountsAsync(string localPart, string domain, CancellationToken cancellationToken);
}
