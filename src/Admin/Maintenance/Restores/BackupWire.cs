using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Storage;
using MailCluster.Storage.Backups;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>
/// The form in which the command line sends part of a backup to a node. Each item is its length in four bytes, most
/// significant first, and its JSON. The bytes of a message follow its item. A length of 0 ends the stream.
/// </summary>
/// <param name="sent">Receives the number of messages sent so far.</param>
internal sealed class BackupWire(IAsyncEnumerable<BackupEntry> entries, Action<long> sent) : HttpContent
{
    public const string MediaType = "application/vnd.mailcluster.restore";

    /// <summary>Enough for a user with the most folders and the longest names.</summary>
    private const int ItemOctetsMax = 64 * 1024 * 1024;

    private const int PieceOctets = 64 * 1024;

    /// <summary>Why the backup could not be read. HttpClient would report it as a failure of the connection.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>The request has an option that 0.9.0 would ignore, so that release must refuse the start.</summary>
    public bool HasNewOption { get; init; }

    /// <exception cref="InvalidDataException">The stream has another form.</exception>
    /// <exception cref="JsonException">An item has another form.</exception>
    /// <exception cref="EndOfStreamException">The stream was cut off.</exception>
    public static async IAsyncEnumerable<BackupEntry> ReadAsync(
        Stream input, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var piece = new byte[PieceOctets];
        while (await ReadItemAsync(input, cancellationToken) is { } read)
        {
            var item = read.Newer ?? read;
            var octets = item.Message?.ContentOctets ?? 0;
            await using var content = new PieceStream(octets, PiecesAsync(octets));
            yield return new(item, content);
            await content.CopyToAsync(Stream.Null, cancellationToken);
        }

        async IAsyncEnumerable<ReadOnlyMemory<byte>> PiecesAsync(long octets)
        {
            for (; octets > 0; octets -= PieceOctets)
            {
                var next = piece.AsMemory(0, (int)Math.Min(octets, PieceOctets));
                await input.ReadExactlyAsync(next, cancellationToken);
                yield return next;
            }
        }
    }

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        var (length, messages) = (new byte[sizeof(int)], 0L);
        try
        {
            await foreach (var (item, content) in entries.WithCancellation(cancellationToken))
            {
                var json = JsonSerializer.SerializeToUtf8Bytes(Wrap(item), BackupJson.Default.BackupItem);
                BinaryPrimitives.WriteInt32BigEndian(length, json.Length);
                await stream.WriteAsync(length, cancellationToken);
                await stream.WriteAsync(json, cancellationToken);
                if (content is not null)
                {
                    await content.CopyToAsync(stream, cancellationToken);
                    sent(++messages);
                }
            }
        }
        catch (Exception failure) when (failure is Actors.Storage.StoreUnavailableException or InvalidDataException)
        {
            Failure = failure;
            throw new IOException(failure.Message, failure);
        }

        await stream.WriteAsync(new byte[sizeof(int)], cancellationToken);
    }

    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }

    private static async Task<BackupItem?> ReadItemAsync(Stream input, CancellationToken cancellationToken)
    {
        var prefix = new byte[sizeof(int)];
        await input.ReadExactlyAsync(prefix, cancellationToken);
        var length = BinaryPrimitives.ReadInt32BigEndian(prefix);
        if (length is <= 0 or > ItemOctetsMax)
        {
            return length == 0 ? null : throw new InvalidDataException("The content is not part of a backup.");
        }

        using var json = MemoryPool<byte>.Shared.Rent(length);
        await input.ReadExactlyAsync(json.Memory[..length], cancellationToken);
        return JsonSerializer.Deserialize(json.Memory.Span[..length], BackupJson.Default.BackupItem)
            ?? throw new InvalidDataException("An item is null.");
    }

    /// <summary>Release 0.9.0 would take the items after a message without content for its bytes.</summary>
    private BackupItem Wrap(BackupItem item)
    {
        var isNewer = item.Message?.Problem is not null || (item.Start is not null && HasNewOption);
        return isNewer ? new(Newer: item) : item;
    }
}

// The generated fast path would write a null array of bytes as an empty one.
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web, GenerationMode = JsonSourceGenerationMode.Metadata,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(BackupItem))]
internal sealed partial class BackupJson : JsonSerializerContext;
