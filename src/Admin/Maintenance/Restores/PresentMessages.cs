using System.Buffers.Binary;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Repair;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>A message that a mailbox had when its restore began.</summary>
/// <param name="uid">0 for a message that is only kept because a client has deleted its notice.</param>
internal sealed class PresentMessage(FolderId folder, uint uid, long body, long date, uint octets)
{
    public FolderId Folder => folder;

    public uint Uid => uid;

    public long Body => body;

    public long Date => date;

    public uint Octets => octets;

    public bool IsDeleted => uid == 0;

    /// <summary>True once its body has been read where it is stored.</summary>
    public bool IsChecked { get; set; }

    /// <summary>Null unless its body was found unreadable.</summary>
    public DamagedBody? Damage { get; set; }

    public bool IsUnreadable => Damage is { IsRepaired: false };

    /// <summary>True once its first bytes have been read for the comparison with saved messages.</summary>
    public bool IsCompared { get; set; }

    /// <summary>True once it stands for a saved message. It then matches no other.</summary>
    public bool IsMatched { get; set; }
}

/// <summary>
/// The messages that a mailbox had when its restore began. A message is recognized by its time of arrival, its size
/// and its first bytes, because these survive a move, an earlier restore and a change of store, and its ids do not.
/// </summary>
/// <param name="headOctets">How many bytes of a message are compared.</param>
/// <param name="isDryRun">The bodies that count as repaired still cannot be read.</param>
internal sealed class PresentMessages(IBodyStore bodies, int headOctets, bool isDryRun = false)
{
    private readonly Dictionary<(long Date, uint Octets), Group> _groups = [];
    private readonly byte[] _head = new byte[headOctets];

    public List<PresentMessage> All { get; } = [];

    /// <summary>Matches the first of these messages that is in the folder, or else one that was moved.</summary>
    /// <param name="reserved">Folders in which a copy belongs to another saved message, and not to a moved one.</param>
    public static PresentMessage? Match(
        IEnumerable<PresentMessage> candidates, FolderId folder, IEnumerable<FolderId> reserved)
    {
        var open = candidates.Where(static message => !message.IsMatched);
        var found = open.FirstOrDefault(message => message.Folder == folder)
            ?? open.FirstOrDefault(message => !reserved.Contains(message.Folder));
        found?.IsMatched = true;
        return found;
    }

    public void Add(FolderView view)
    {
        foreach (var message in view.Messages())
        {
            Add(new PresentMessage(
                view.Folder, message.Uid.Value, message.Body.Value, message.InternalDate, message.Octets));
        }
    }

    public void Add(PresentMessage message)
    {
        _ = _groups.TryAdd((message.Date, message.Octets), new());
        _groups[(message.Date, message.Octets)].Messages.Add(message);
        All.Add(message);
    }

    /// <summary>Returns the messages with this time of arrival and this size.</summary>
    public IReadOnlyList<PresentMessage> Alike(long date, uint octets) =>
        _groups.TryGetValue((date, octets), out var group) ? group.Messages : [];

    /// <summary>Matches a saved message with a present one that begins with the same bytes.</summary>
    public async ValueTask<PresentMessage?> MatchAsync(
        long date, uint octets, ReadOnlyMemory<byte> head, FolderId folder, IEnumerable<FolderId> reserved,
        CancellationToken cancellationToken)
    {
        if (!_groups.TryGetValue((date, octets), out var group))
        {
            return null;
        }

        group.ByDigest ??= await ReadDigestsAsync(group.Messages, cancellationToken);
        return Match(group.ByDigest[DigestOf(head.Span)], folder, reserved);
    }

    private static UInt128 DigestOf(ReadOnlySpan<byte> head) =>
        BinaryPrimitives.ReadUInt128BigEndian(SHA256.HashData(head));

    private async Task<ILookup<UInt128, PresentMessage>> ReadDigestsAsync(
        List<PresentMessage> messages, CancellationToken cancellationToken)
    {
        List<(UInt128 Digest, PresentMessage Message)> read = [];
        foreach (var message in messages)
        {
            if (message.IsUnreadable || (isDryRun && message.Damage is not null))
            {
                continue;
            }

            try
            {
                var count = await bodies.ReadAsync(new(message.Body), 0, _head, cancellationToken);
                read.Add((DigestOf(_head.AsSpan(0, count)), message));
                message.IsCompared = true;
            }
            catch (StoreUnavailableException failure) when (failure.IsBodyDeleted())
            {
                // An erased message counts as missing, so the backup's copy is restored.
                message.IsMatched = true;
            }
            catch (StoreUnavailableException failure) when (failure.IsBodyUnreadable())
            {
                // The fault has begun since the check. The message is still there, and must not be added again.
                message.Damage = new(Body: 0, failure.InnerException!.Message);
            }
        }

        return read.ToLookup(static each => each.Digest, static each => each.Message);
    }

    private sealed class Group
    {
        public List<PresentMessage> Messages { get; } = new(1);

        /// <summary>Null until a saved message has this date and size.</summary>
        public ILookup<UInt128, PresentMessage>? ByDigest { get; set; }
    }
}
