using MailCluster.Shared.Sending;
using MailCluster.Shared.Tracing;

namespace MailCluster.Shared.Diagnosis.MessageTrace;

/// <summary>
/// The index entry of an accepted message. Its size field holds the id of the submitting user plus one, because
/// addresses change hands. 0.7.0 writes 0 there, and never reads it.
/// </summary>
internal static class MessageIdEntry
{
    public static TraceEvent Of(BodyId message, string id, MailOrigin origin) => new(
        default, TraceKind.MessageId, message, Octets: (origin.Kind == OriginKind.User ? origin.User.Value : 0) + 1,
        Reason: id);

    /// <summary>Returns the id 0 if no user has submitted the message, and null if the entry does not say.</summary>
    public static AccountId? SubmitterOf(TraceEvent entry) => entry.Octets == 0 ? null : new(entry.Octets - 1);
}
