using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.JunkControl;

internal static partial class PolicyLog
{
    [LoggerMessage(5300, LogLevel.Warning, "The DNS list {List} is ignored until it works again: {Problem}.")]
    public static partial void ListIgnored(ILogger log, string list, string problem);

    [LoggerMessage(
        5301, LogLevel.Information,
        "The greylist has reached Smtp.Greylisting.MaxEntries ({Entries}). New senders are accepted without delay "
        + "until entries expire.")]
    public static partial void GreylistFull(ILogger log, int entries);

    [LoggerMessage(5302, LogLevel.Information, "Deleted {Copies} expired message copies from the {Place}.")]
    public static partial void JunkExpired(ILogger log, int copies, string place);

    [LoggerMessage(
        5303, LogLevel.Information, "Recipients of the relay domain {Domain} cannot be verified now: {Problem}")]
    public static partial void RelayUnavailable(ILogger log, string domain, string problem);
}
