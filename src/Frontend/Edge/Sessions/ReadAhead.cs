using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Prefetches small messages for a POP3 client that retrieves them in order, so that many RETR commands share one read.
/// Prefetched data is used only if nothing has since been removed from the mailbox
/// (<see cref="IBodyStore.RemovalStamp"/>). The buffer is released when the client goes idle.
/// </summary>
internal sealed class ReadAhead(IBodyStore bodies)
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
    public async ValueTask<ReadOnlyMemory<byte>?> TakeAsync(MaildropSnapshot snapshot, MessageEntry entry)
    {
        if (TryTake(snapshot, entry, out var octets))
        {
            return octets;
        }

        var index = IndexOf(snapshot.Messages, entry.Number);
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
        pages.Count = await bodies.ReadMessagesAsync(
            snapshot.Mailbox, snapshot.Messages.AsMemory().Slice(index, count), pages.Buffer.AsMemory(0, Octets),
            CancellationToken.None)
            .ConfigureAwait(false);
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

    private static int IndexOf(ImmutableArray<MessageEntry> messages, MessageNumber number)
    {
        var low = 0;
        var high = messages.Length - 1;
        while (low <= high)
        {
            var middle = low + ((high - low) / 2);
            var order = messages[middle].Number.CompareTo(number);
            if (order == 0)
            {
                return middle;
            }

            (low, high) = order < 0 ? (middle + 1, high) : (low, middle - 1);
        }

        return -1;
    }
}
