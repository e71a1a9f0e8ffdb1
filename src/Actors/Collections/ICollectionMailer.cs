using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Collections;

/// <summary>A message that is sent if, and only if, a change to a collection is committed.</summary>
/// <param name="Sender">The envelope sender.</param>
/// <param name="Flags">Passed to <see cref="ICollectionMailer"/> unchanged.</param>
internal sealed record CollectionMail(string Sender, ImmutableArray<string> Recipients, byte[] Message, int Flags = 0)
{
    /// <summary>The user who has changed the owner's shared calendar, or 0 if the owner has.</summary>
    public AccountId Agent { get; init; }
}

/// <param name="Operations">The bodies, the spool rows and the count against the sending limits.</param>
/// <param name="Committed">Starts the delivery. It is called after the commit, on any thread.</param>
internal sealed record PreparedMail(ImmutableArray<StoreOperation> Operations, Action Committed);

/// <summary>Turns mail into store operations. It runs on the node that owns the mailbox.</summary>
internal interface ICollectionMailer
{
    /// <summary>Is called once the preconditions hold. The result may be discarded without being committed.</summary>
    /// <param name="isOverLimit">True if the store has refused the first result, so the mail must be held.</param>
    ValueTask<PreparedMail> PrepareAsync(MailboxId mailbox, ImmutableArray<CollectionMail> mail, bool isOverLimit);
}
