using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>The table of write receipts in a simulated database.</summary>
internal sealed class SimulatedReceipts
{
    private readonly Dictionary<(Incarnation Requester, int Slot), (long Sequence, byte[]? Reply)> _slots = [];

    /// <summary>The number of lost replies that were read from this table.</summary>
    public int Recovered { get; private set; }

    public bool IsUsed(WriteKey key) => _slots.GetValueOrDefault((key.Requester, key.Slot)).Sequence >= key.Sequence;

    public void Write(WriteKey key, byte[]? reply) => _slots[(key.Requester, key.Slot)] = (key.Sequence, reply);

    public byte[]? Settle(WriteKey key)
    {
        if (!IsUsed(key))
        {
            Write(key, null);
        }

        var (sequence, reply) = _slots[(key.Requester, key.Slot)];
        Recovered += sequence == key.Sequence && reply is not null ? 1 : 0;
        return sequence == key.Sequence ? reply : null;
    }
}
