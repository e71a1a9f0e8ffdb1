using System.Buffers.Binary;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>
/// The messages that a mailbox had when its restore began. A message is recognized by its time of arrival, its size
/// and its first bytes, because these survive a move, an earlier restore and a change of store, and its ids do not.
/// </summary>
/// <param name="headOctets">How many bytes of a message are compared.</param>
internal sealed class PresentMessages(IBodyStore bodies, int headOctets)
{
    private readonly Dictionary<(long Date, uint Octets), List<(FolderId Folder, BodyId Body)>> _unread = [];

    /// <summary>For the messages whose first bytes have been read: the unmatched copies in each folder.</summary>
    private readonly Dictionary<(long Date, uint Octets, UInt128 Digest), Dictionary<FolderId, int>> _copies = [];

    private readonly byte[] _head = new byte[headOctets];

    public void Add(FolderView view)
    {
        foreach (var message in view.Messages())
        {
            _unread.TryAdd((message.InternalDate, message.Octets), new(1));
            _unread[(message.InternalDate, message.Octets)].Add((view.Folder, message.Body));
        }
    }

    /// <summary>Matches a saved message with a present one, which then matches no other.</summary>
    /// <param name="reserved">Folders in which a copy belongs to another saved message, and not to a moved one.</param>
    public async ValueTask<bool> TryMatchAsync(
        long date, uint octets, ReadOnlyMemory<byte> head, FolderId folder, IEnumerable<FolderId> reserved,
        CancellationToken cancellationToken)
    {
        foreach (var (target, body) in _unread.Remove((date, octets), out var alike) ? alike : [])
        {
            int count;
            try
            {
                count = await bodies.ReadAsync(body, 0, _head, cancellationToken);
            }
            catch (StoreUnavailableException failure) when (failure.IsBodyLost() || failure.IsBodyDeleted())
            {
                // A lost or erased message counts as missing, so the backup's copy is restored.
                continue;
            }

            var key = (date, octets, DigestOf(_head.AsSpan(0, count)));
            _copies.TryAdd(key, []);
            _copies[key][target] = _copies[key].GetValueOrDefault(target) + 1;
        }

        var saved = (date, octets, DigestOf(head.Span));
        if (!_copies.TryGetValue(saved, out var counts)
            || (counts.ContainsKey(folder) ? [folder] : counts.Keys.Except(reserved).ToArray()) is not [var found, ..])
        {
            return false;
        }

        if (--counts[found] == 0 && counts.Remove(found) && counts.Count == 0)
        {
            _copies.Remove(saved);
        }

        return true;
    }

    private static UInt128 DigestOf(ReadOnlySpan<byte> head) =>
        BinaryPrimitives.ReadUInt128BigEndian(SHA256.HashData(head));
}
