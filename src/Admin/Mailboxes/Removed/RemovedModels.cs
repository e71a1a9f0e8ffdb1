using System.ComponentModel;

namespace MailCluster.Frontend.Admin;

public sealed record RemovedMessageView(
    [property: Description("The id in the 250 reply and the Received header")] string Message,
    long Octets,
    DateTimeOffset Received,
    DateTimeOffset Removed)
{
    [Description("The folder that a restore puts it into")]
    public string? Folder { get; init; }
}

public sealed record RemovedUserView(string Address, DateTimeOffset Removed, long Number);

public sealed record RestoredView([property: Description("The number of messages that were restored")] long Restored);

public sealed record WantedMessages(
    [property: Description("Only messages removed at or after this time. Default: all")] DateTimeOffset? Since = null,
    [property: Description("Only messages with these ids. Default: all")] IReadOnlyList<string>? Messages = null);
