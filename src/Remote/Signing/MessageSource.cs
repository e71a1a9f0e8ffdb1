using MailCluster.Shared;
using MailCluster.Shared.Sending;

namespace MailCluster.Remote.Signing;

/// <summary>What the queue knows about where a message came from. It decides which domain may sign.</summary>
/// <param name="Tenant">
/// The tenant that sends or forwards the message. 0 for the mail of trusted hosts.
/// </param>
/// <param name="Sender">The envelope sender with which the message is sent.</param>
/// <param name="IsForwarded">The message was sent to an alias or an SRS address, which anybody can do.</param>
/// <param name="SubmittedBy">The address of the authenticated user who submitted the message, or null.</param>
internal readonly record struct MessageSource(TenantId Tenant, string Sender, bool IsForwarded, string? SubmittedBy)
{
    /// <inheritdoc cref="Actors.Outbound.Transfer.Signature"/>
    public SignatureKind? Signature { get; init; }

    /// <inheritdoc cref="Clearance.Signer"/>
    public TenantId Signer { get; init; }

    /// <summary>Null if the message gets no ARC seal.</summary>
    public SealRequest? Seal { get; init; }
}
