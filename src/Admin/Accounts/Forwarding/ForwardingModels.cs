using System.ComponentModel;

namespace MailCluster.Frontend.Admin;

public sealed record ForwardingView(
    [property: Description("Where the user's mail is forwarded. Empty: it is not forwarded")]
    IReadOnlyList<string> Targets,
    [property: Description("Whether the user's own mailbox also gets the mail")] bool KeepsCopy,
    [property: Description("Targets that cannot receive mail")] IReadOnlyList<string>? Warnings = null);

public sealed record NewForwarding(
    IReadOnlyList<string> Targets,
    [property: Description("Whether the user's own mailbox also gets the mail")] bool KeepsCopy = false,
    [property: Description("Replaces existing forwarding to other targets, which is otherwise a conflict")]
    bool Replaces = false);
