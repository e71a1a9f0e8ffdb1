using System.Buffers;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>Reassembles changes that other nodes send in several parts.</summary>
internal sealed class ChangeParts
{
    /// <summary>
    /// The maximum number of incomplete changes. Senders give up silently, so the oldest is dropped to make room.
    /// </summary>
    private const int PendingMax = 256;

    /// <summary>The maximum size of one change. A COPY takes about 35 bytes per message, plus its keywords.</summary>
    private const int OctetsMax = 128 * 1024 * 1024;

    /// <summary>The maximum size of all changes together. Beyond it, the oldest ones are dropped.</summary>
    private const int TotalOctetsMax = 256 * 1024 * 1024;

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<(NodePeer Peer, ulong Transfer), ArrayBufferWriter<byte>> _changes = [];

    /// <summary>
    /// Adds a part. Returns false if parts were lost or the change is too large. The output is empty until the last
    /// part has arrived.
    /// </summary>
    public bool TryTake(NodePeer peer, ChangeMailbox part, out ReadOnlyMemory<byte> whole)
    {
        whole = part.Transfer == 0 ? part.Change.Memory : default;
        if (part.Transfer == 0)
        {
            return true;
        }

        lock (_gate)
        {
            var key = (peer, part.Transfer);
            if (part.Before == 0)
            {
                if (_changes.Count == PendingMax)
                {
                    _changes.RemoveAt(0);
                }

                _changes[key] = new();
            }

            if (!_changes.TryGetValue(key, out var octets) || octets.WrittenCount != part.Before
                || part.Before + part.Change.Length > OctetsMax)
            {
                _changes.Remove(key);
                return false;
            }

            while (_changes.Values.Sum(static change => change.WrittenCount) > TotalOctetsMax)
            {
                _changes.RemoveAt(_changes.GetAt(0).Key == key ? 1 : 0);
            }

            octets.Write(part.Change.Span);
            if (!part.IsMore)
            {
                _changes.Remove(key);
                whole = octets.WrittenMemory;
            }

            return true;
        }
    }

    public void Drop(NodePeer peer)
    {
        lock (_gate)
        {
            foreach (var key in _changes.Keys.Where(key => key.Peer == peer).ToArray())
            {
                _changes.Remove(key);
            }
        }
    }
}
