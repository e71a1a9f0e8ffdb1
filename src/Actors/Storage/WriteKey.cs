using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Storage;

/// <summary>
/// The idempotency key of a mailbox write in a cluster. A requester has one write at a time in each of its slots, so
/// the store keeps only the latest receipt of each slot.
/// </summary>
/// <param name="Sequence">Increases with each write of the requester.</param>
internal sealed record WriteKey(Incarnation Requester, int Slot, long Sequence);
