using MailCluster.Shared;

namespace MailCluster.Remote.Signing;

/// <summary>What the queue knows about where a message came from. It decides which domain may sign.</summary>
/// <param name="Tenant">
/// The tenant that sends or forwards the message. 0 for bounces, mail from trusted hosts and mail to SRS addresses.
/// </param>
/// <param name="Sender">The envelope sender with which the message is sent.</param>
/// <param name="IsForwarded">The message was sent to an alias or an SRS address, which anybody can do.</param>
/// <param name="SubmittedBy">The address of the authenticated user who submitted the message, or null.</param>
internal readonly record struct MessageSource(TenantId Tenant, string Sender, bool IsForwarded, string? SubmittedBy)
{
    /// <summary>Null if the message gets no ARC seal.</summary>
    public SealRequest? Seal { get; init; }
}
