using MailCluster.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Mailboxes;

internal static partial class MailboxLog
{
    [LoggerMessage(2000, LogLevel.Warning, "A write to mailbox {Mailbox} ended with {Outcome}. Reloading the mailbox.")]
    public static partial void Reloading(ILogger log, long mailbox, CommitOutcome outcome);

    [LoggerMessage(2001, LogLevel.Warning, "Mailbox {Mailbox} could not be loaded.")]
    public static partial void LoadFailed(ILogger log, long mailbox, Exception failure);

    [LoggerMessage(2002, LogLevel.Debug, "Mailbox {Mailbox} does not exist.")]
    public static partial void Missing(ILogger log, long mailbox);

    [LoggerMessage(2003, LogLevel.Error, "Mailbox {Mailbox} has run out of UIDs. Deliveries to it are refused.")]
    public static partial void UidsExhausted(ILogger log, long mailbox);

    [LoggerMessage(2004, LogLevel.Information, "Retention removed {Messages} messages from {Mailboxes} mailboxes.")]
    public static partial void RetentionSwept(ILogger log, int messages, int mailboxes);

    [LoggerMessage(
        5440, LogLevel.Information, "Removed {Messages} expired messages from {Folders} Trash and Junk folders.")]
    public static partial void FoldersExpired(ILogger log, int messages, int folders);

    [LoggerMessage(2005, LogLevel.Debug, "Removal of expired messages from mailbox {Mailbox} is postponed: {Why}.")]
    public static partial void RetentionDeferred(ILogger log, long mailbox, AskFailure why);

    [LoggerMessage(2007, LogLevel.Error, "Could not open mailbox {Mailbox}, which another node owns.")]
    public static partial void OpeningFailed(ILogger log, long mailbox, Exception failure);

    [LoggerMessage(2006, LogLevel.Warning, "The retention task could not read the store. Retrying later.")]
    public static partial void RetentionFailed(ILogger log, Exception failure);
}
