using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Prefetches small messages for a POP3 client that retrieves them in order, so that many RETR commands share one read.
/// Prefetched data is used only if nothing has since been removed from the mailbox
/// (<see cref="IBodyStore.RemovalStamp"/>). The buffer is released when the client goes idle.
/// </summary>
/// <param name="owner">Replaces the stamp in a cluster, where other nodes remove messages too. Otherwise null.</param>
internal sealed class ReadAhead(IBodyStore bodies, RemovalCheck? owner)
{
    // Larger than a stored head, so that a typical message with an attachment needs only one read.
    private const int Octets = 128 * 1024;
    private const int MessagesMax = 64;

    private Pages? _pages;
    private BodyId _lastServed;

    private sealed class Pages(byte[] buffer)
    {
        public byte[] Buffer => buffer;

        public ImmutableArray<MessageEntry> Messages { get; set; }

        public int First { get; set; }

        public int Count { get; set; }

        public int Next { get; set; }

        public int Offset { get; set; }

        public long Stamp { get; set; }
    }

    /// <summary>True if a buffer is held, which should be released when the client goes idle.</summary>
    public bool IsHolding => _pages is not null;

    /// <summary>
    /// Returns the whole message if it was or can be prefetched, or null if the caller must read it normally. The bytes
    /// are valid until the next call.
    /// </summary>
    public ValueTask<ReadOnlyMemory<byte>?> TakeAsync(MaildropSnapshot snapshot, MessageEntry entry) =>
        owner is null ? FindAsync(snapshot, entry) : FindPresentAsync(owner, snapshot, entry);

    private async ValueTask<ReadOnlyMemory<byte>?> FindPresentAsync(
        RemovalCheck check, MaildropSnapshot snapshot, MessageEntry entry)
    {
        var octets = check.IsUsable ? await FindAsync(snapshot, entry).ConfigureAwait(false) : null;
        return octets is not null && await check.IsPresentAsync(snapshot, entry.Number).ConfigureAwait(false)
            ? octets : null;
    }

    private async ValueTask<ReadOnlyMemory<byte>?> FindAsync(MaildropSnapshot snapshot, MessageEntry entry)
    {
        if (TryTake(snapshot, entry, out var octets))
        {
            return octets;
        }

        var index = snapshot.IndexOf(entry.Number);
        // A client that fetches the first message is expected to fetch all in order.
        var isSequential = index == 0 || (index > 0 && snapshot.Messages[index - 1].Body == _lastServed);
        _lastServed = entry.Body;
        if (!isSequential || entry.Octets > Octets)
        {
            return null;
        }

        await FillAsync(_pages ??= new Pages(ArrayPool<byte>.Shared.Rent(Octets)), snapshot, index)
            .ConfigureAwait(false);
        if (!TryTake(snapshot, entry, out octets))
        {
            // Not "? octets : null": there, null would become an empty memory.
            return null;
        }

        return octets;
    }

    public void Release()
    {
        if (_pages is { } pages)
        {
            _pages = null;
            ArrayPool<byte>.Shared.Return(pages.Buffer);
        }
    }

    private async ValueTask FillAsync(Pages pages, MaildropSnapshot snapshot, int index)
    {
        var count = Math.Min(MessagesMax, snapshot.Messages.Length - index);
        pages.Messages = snapshot.Messages;
        pages.First = index;
        pages.Next = 0;
        pages.Offset = 0;
        // Take the stamp before the read, so that a removal during the read invalidates the data.
        pages.Stamp = bodies.RemovalStamp(snapshot.Mailbox);
        pages.Count = 0;
        var (entries, buffer) = (snapshot.Messages.AsMemory().Slice(index, count), pages.Buffer.AsMemory(0, Octets));
        var reading = owner is null
            ? bodies.ReadMessagesAsync(snapshot.Mailbox, entries, buffer, CancellationToken.None)
            : ReadBodiesAsync(entries.Span, buffer);
        pages.Count = await reading.ConfigureAwait(false);
    }

    /// <summary>Reads the bodies that fit. For a single one, an ordinary read is cheaper.</summary>
    private ValueTask<int> ReadBodiesAsync(ReadOnlySpan<MessageEntry> entries, Memory<byte> buffer)
    {
        var (wanted, room) = (new List<BodyBeginning>(), (long)buffer.Length);
        foreach (var entry in entries)
        {
            if ((room -= entry.Octets) < 0 || bodies.MayBeObject(entry.Octets))
            {
                break;
            }

            wanted.Add(new(entry.Body, (int)entry.Octets));
        }

        return wanted.Count < 2 ? new(0) : bodies.ReadBeginningsAsync(wanted.ToArray(), buffer, CancellationToken.None);
    }

    private bool TryTake(MaildropSnapshot snapshot, MessageEntry entry, out ReadOnlyMemory<byte> octets)
    {
        octets = default;
        if (_pages is not { } pages
            || pages.Next >= pages.Count
            || pages.Messages[pages.First + pages.Next].Number != entry.Number
            || pages.Stamp != bodies.RemovalStamp(snapshot.Mailbox))
        {
            return false;
        }

        octets = pages.Buffer.AsMemory(pages.Offset, (int)entry.Octets);
        pages.Offset += (int)entry.Octets;
        pages.Next++;
        _lastServed = entry.Body;
        return true;
    }
}
