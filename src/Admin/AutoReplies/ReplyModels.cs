using System.ComponentModel;

namespace MailCluster.Frontend.Admin;

public sealed record ReplyView(
    [property: Description("Plain text. Empty in a response if the user has no automatic reply")] string Text,
    [property: Description("Defaults to \"Automatic reply\" followed by the original subject")] string? Subject = null,
    [property: Description("When replies start, or null for immediately")] DateTimeOffset? From = null,
    [property: Description("When replies stop, or null for no end date")] DateTimeOffset? Until = null);
