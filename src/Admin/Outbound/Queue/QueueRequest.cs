using System.ComponentModel;

namespace MailCluster.Admin.Outbound.Queue;

/// <summary>Selects queue entries. An entry must match every value that is not null.</summary>
internal readonly record struct QueueRequest(
    [property: Description("Only messages for this user's mailbox")] string? Mailbox,
    [property: Description("Only messages sent to this address, which may be an alias")] string? Recipient,
    [property: Description("Only messages sent to this domain")] string? Domain,
    [property: Description("Only held messages")] bool? Held,
    [property: Description("Only messages sent by this user")] string? User);
