using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Messages;
using MailCluster.Messages.Stored;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Jmap.Blobs;

/// <summary>A <see cref="JmapFeature"/> that has blobs of its own. It checks the caller's rights itself.</summary>
internal interface IBlobSource
{
    /// <summary>The first character of its ids, which must not contain a hyphen.</summary>
    char Prefix { get; }

    ValueTask<Blob?> FindAsync(JmapCall call, string blobId);
}

/// <summary>"B7-3-1" is the first part of the message that is the third part of the message with body 7.</summary>
internal static class BlobIds
{
    public const char Message = 'B';
    public const char Upload = 'U';
    public const char Part = '-';

    public static string OfMessage(BodyId body) => Ids.Format(Message, body.Value);

    public static string OfPart(string message, int number) => message + Ids.Format(Part, number);
}

/// <summary>
/// Binary data that the caller may read (RFC 8620 §6). It holds no buffer, and can be read repeatedly. A read throws
/// <see cref="StoreUnavailableException"/> if the store fails or the data has been deleted since.
/// </summary>
internal sealed class Blob
{
    /// <summary>The size of one read from the store.</summary>
    private const int WindowOctets = 256 * 1024;
    private const int ChunkOctets = 32 * 1024;

    private readonly Func<long, IAsyncEnumerable<ReadOnlyMemory<byte>>> _read;

    private Blob(long size, Func<long, IAsyncEnumerable<ReadOnlyMemory<byte>>> read) => (Size, _read) = (size, read);

    public long Size { get; }

    /// <summary>Is set if the blob is a whole body in the store.</summary>
    public FolderMessage? Stored { get; private init; }

    /// <summary>Is set if the blob can be read at any offset without decoding.</summary>
    public Func<MessageText>? OpenText { get; private init; }

    public static Blob Of(ReadOnlyMemory<byte> bytes) =>
        new(bytes.Length, offset => AsyncEnumerable.Repeat(bytes[(int)offset..], 1));

    public static Blob Of(IBodyStore bodies, FolderMessage row)
    {
        return new(row.WireOctets, offset => ReadAsync(OpenBody(), null, offset, row.WireOctets))
        {
            Stored = row, OpenText = OpenBody,
        };

        MessageText OpenBody() => MessageText.InBuffer(bodies, row, new byte[Math.Min(row.Octets, WindowOctets)], 0);
    }

    public static Blob Of(Func<MessageText> openMessage, OutlinePart part)
    {
        return OutlineReader.EncodingOf(part) is null
            ? new(part.Size, offset => ReadAsync(OpenUpTo(), null, part.Text + offset, part.End)) { OpenText = Slice }
            : new(part.Size, offset => ReadAsync(OpenUpTo(), OutlineReader.DecoderOf(part), offset, part.Size));

        MessageText OpenUpTo()
        {
            var text = openMessage();
            text.NeededEnd = part.End;
            return text;
        }

        MessageText Slice()
        {
            var text = OpenUpTo();
            return text.With([new(0, part.Text, []), new(part.End, text.Length, [])]);
        }
    }

    /// <summary>Reads a message with its stored line endings, which the cached offsets of parts may not fit.</summary>
    public static Blob OfUnconverted(IBodyStore bodies, BodyId body, long octets)
    {
        var raw = Of(bodies, RawRow(body, octets));
        return new(octets, raw._read) { OpenText = raw.OpenText };
    }

    /// <summary>Describes a body whose line endings must not be converted.</summary>
    public static FolderMessage RawRow(BodyId body, long octets) =>
        new() { Body = body, Octets = (uint)octets, WireOctets = (uint)octets };

    /// <summary>A chunk is valid until the next one is read.</summary>
    public IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAsync(long offset = 0) => _read(offset);

    public Stream Open() => new ChunkStream(ReadAsync());

    /// <summary>The caller must have checked <see cref="Size"/>.</summary>
    public async ValueTask<byte[]> ReadAllAsync()
    {
        var bytes = new byte[Size];
        await using var stream = Open();
        await stream.ReadExactlyAsync(bytes);
        return bytes;
    }

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAsync(
        MessageText text, DecodedPart? decoder, long offset, long end)
    {
        var buffer = new byte[decoder is null ? Math.Min(end - offset, ChunkOctets) : 0];
        while (offset < end)
        {
            var room = buffer.AsMemory(0, (int)Math.Min(end - offset, buffer.Length));
            var chunk = decoder is null
                ? room[..Math.Max(await text.ReadAsync(offset, room), 0)] : await decoder.ReadAsync(text, offset);
            yield return chunk.IsEmpty ? throw new StoreUnavailableException("The blob has been deleted.") : chunk;
            offset += chunk.Length;
        }
    }
}
