using MailCluster.Actors.Storage;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Delivery;

internal static partial class DeliveryLog
{
    [LoggerMessage(
        2050, LogLevel.Warning,
        "Mailbox {Mailbox} was deleted after it was accepted as a recipient, so it does not get message {Body}.")]
    public static partial void Vanished(ILogger log, long mailbox, long body);

    [LoggerMessage(2051, LogLevel.Debug, "Message {Body} could not be stored: {Outcome}.")]
    public static partial void NotCommitted(ILogger log, long body, CommitOutcome outcome);

    [LoggerMessage(
        2052, LogLevel.Warning, "Direct delivery of message {Body} timed out because a mailbox did not respond.")]
    public static partial void ContributionLate(ILogger log, long body);

    [LoggerMessage(2053, LogLevel.Debug, "Message {Body} was queued in the spool for {Mailboxes} mailboxes.")]
    public static partial void Spooled(ILogger log, long body, int mailboxes);

    [LoggerMessage(
        2054, LogLevel.Debug, "Delivery of {Messages} spooled messages to mailbox {Mailbox} failed: {Error}.")]
    public static partial void Deferred(ILogger log, long mailbox, int messages, string error);

    [LoggerMessage(2055, LogLevel.Warning, "Gave up delivering spooled message {Id} to mailbox {Mailbox}: {Error}.")]
    public static partial void Parked(ILogger log, long id, long mailbox, string error);

    [LoggerMessage(2056, LogLevel.Warning, "Could not read the spool. Retrying.")]
    public static partial void SpoolNotRead(ILogger log, Exception failure);

    [LoggerMessage(
        5441, LogLevel.Warning,
        "Message {Body} is not copied to the archive of the tenant of {Domain}: {Problem}. This is logged once an "
            + "hour. See 'mailcluster tenant archive'.")]
    public static partial void NotArchived(ILogger log, long body, string domain, string problem);
}
