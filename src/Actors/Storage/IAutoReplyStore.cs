using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>A user's out-of-office reply (RFC 3834).</summary>
/// <param name="Subject">
/// If empty, the subject is "Automatic reply" followed by the subject of the incoming message.
/// </param>
/// <param name="From">When replies start. Null means immediately.</param>
/// <param name="Until">When replies stop (exclusive). Null means that they continue until the reply is removed.</param>
public sealed record AutoReply(string Subject, string Text, DateTimeOffset? From, DateTimeOffset? Until)
{
    /// <summary>The IANA time zone in which the user chose the days, or null for UTC.</summary>
    internal string? TimeZone { get; init; }

    /// <summary>An alternative to the text, or null.</summary>
    internal string? Html { get; init; }

    /// <summary>A JSON object with the exact values of a JMAP client, such as a text that it left out.</summary>
    internal string? AsGiven { get; init; }

    /// <summary>The reply is kept for later, and is not sent.</summary>
    internal bool IsOff { get; init; }

    /// <inheritdoc cref="Shared.Sharing.Acting.Stored"/>
    internal long SetBy { get; init; }
}

/// <summary>Stores out-of-office replies and the senders who have already received them.</summary>
public interface IAutoReplyStore
{
    ValueTask<AutoReply?> FindAsync(MailboxId mailbox, CancellationToken cancellationToken);

    /// <summary>Unlike <see cref="FindAsync"/>, also returns a reply that is turned off.</summary>
    internal ValueTask<AutoReply?> FindSavedAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        FindAsync(mailbox, cancellationToken);

    /// <summary>Lists the mailboxes whose out-of-office reply has not expired.</summary>
    ValueTask<ImmutableArray<MailboxId>> ListMailboxesAsync(
        DateTimeOffset now, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Sets the reply, or removes it if null. Senders who received the old reply will receive the new one too. Returns
    /// false if the mailbox does not exist.
    /// </summary>
    Task<bool> SetAsync(MailboxId mailbox, AutoReply? reply, CancellationToken cancellationToken);

    /// <summary>
    /// Returns true, and records a reply, if this sender has had no reply from the mailbox since
    /// <paramref name="since"/>. Older records are deleted.
    /// </summary>
    /// <param name="sender">The sender's case-folded address.</param>
    Task<bool> TryTakeTurnAsync(
        MailboxId mailbox, string sender, DateTimeOffset since, DateTimeOffset now,
        CancellationToken cancellationToken);
}
