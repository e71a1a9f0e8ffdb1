using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Tests.Imap;

/// <summary>In-memory message bodies, with folder views over them.</summary>
internal sealed class StoredMessages : IBodyStore
{
    private readonly List<byte[]> _bodies = [];
    private readonly HashSet<BodyId> _removed = [];

    /// <summary>The number of read calls.</summary>
    public int Reads { get; private set; }

    /// <summary>Reading this body fails as if its object were missing.</summary>
    public BodyId? Lost { get; set; }

    /// <summary>Reading this body fails as if the database were down.</summary>
    public BodyId? Unavailable { get; set; }

    public FolderMessage Add(string text) => Add(Encoding.Latin1.GetBytes(text));

    public FolderMessage Add(byte[] octets)
    {
        _bodies.Add(octets);
        var wire = default(WireOctetCounter);
        wire.Add(octets);
        var number = (uint)_bodies.Count;
        return new FolderMessage(
            new MessageNumber(number), new Uid(number), new ModSeq(number), new BodyId(number), (uint)octets.Length,
            (uint)wire.Total(finish: true), 0, MessageTraits.None, MessageAttributes.None, 0);
    }

    public static FolderView View(params FolderMessage[] messages) =>
        new(FolderId.Inbox, new UidValidity(1), new Uid(1000), new ModSeq(1000), [], messages);

    public string Text(FolderMessage message) => Encoding.Latin1.GetString(_bodies[(int)message.Body.Value - 1]);

    public void Remove(FolderMessage message) => _removed.Add(message.Body);

    public BodyId NextId() => new(1_000_000);

    public ValueTask<int> ReadAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        Reads++;
        FailIfUnavailable(body);
        if (body == Lost)
        {
            throw new StoreUnavailableException(
                "It is lost.", ObjectStoreException.OfDatabase(ObjectFault.Missing, ""));
        }

        if (_removed.Contains(body))
        {
            throw DeletedBody.Failure(body.Value);
        }

        var octets = _bodies[(int)body.Value - 1];
        var piece = octets.AsMemory((int)Math.Min(offset, octets.Length));
        piece = piece[..Math.Min(piece.Length, destination.Length)];
        piece.CopyTo(destination);
        return ValueTask.FromResult(piece.Length);
    }

    public ValueTask<int> ReadBeginningsAsync(
        ReadOnlyMemory<BodyBeginning> beginnings, Memory<byte> destination, CancellationToken cancellationToken)
    {
        Reads++;
        var count = 0;
        foreach (var beginning in beginnings.Span)
        {
            var (body, octets) = beginning;
            FailIfUnavailable(body);
            destination = destination[beginning.Gap..];
            var stored = _bodies[(int)body.Value - 1];
            if (stored.Length < octets || body == Lost || _removed.Contains(body))
            {
                break;
            }

            stored.AsMemory(0, octets).CopyTo(destination);
            destination = destination[octets..];
            count++;
        }

        return ValueTask.FromResult(count);
    }

    public ValueTask ReadStagedAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<bool> ExistsAsync(BodyId body, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<int> ReadMessageAsync(
        MailboxId mailbox, MessageNumber number, BodyId body, Memory<byte> destination,
        CancellationToken cancellationToken) => throw new NotSupportedException();

    private void FailIfUnavailable(BodyId body)
    {
        if (body == Unavailable)
        {
            throw new StoreUnavailableException("The database is down.");
        }
    }
}
