using System.ComponentModel;

namespace MailCluster.Admin.Outbound.Queue;

/// <summary>Selects held messages to release or remove.</summary>
internal readonly record struct HeldRequest(
    [property: Description("The user who logged in to send them. Default: all users")] string? User,
    [property: Description("Sends a bounce for each removed message. Default: false")] bool? Return);
