using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Backups;

/// <summary>
/// A sealed body in a backup. Only a node has the keys and the object store, so the body travels sealed.
/// </summary>
/// <param name="Name">The name of the body's frames, if it has any.</param>
/// <param name="FrameOctets">The size of the frames in the backup itself. They are the content of the entry.</param>
internal sealed record SavedSeal(long Body, byte[] Descriptor, string? Name, long FrameOctets)
{
    private const string Columns =
        "b.head, b.object, (SELECT CAST(coalesce(sum(length(f.octets)), 0) AS bigint) FROM sealed_frame f "
        + "WHERE f.name = b.object)";

    /// <summary>If it is set, the descriptor is only a header.</summary>
    public PackPlace? Pack { get; init; }

    /// <summary>Returns null if the body is plain.</summary>
    public static ValueTask<SavedSeal?> FindAsync(ISqlSession session, BackupSchema schema, long body)
    {
        var select = schema.Has("packed_body.pack")
            ? $"SELECT {Columns}, {PackPlace.Columns} FROM body b {PackPlace.Join}"
            : $"SELECT {Columns}, NULL FROM body b ";
        return session.FindAsync(select + "WHERE b.id = $1 AND b.chunks < 0", Read, body);

        SavedSeal Read(ISqlRow row) =>
            new(body, row.Octets(0), row.TextOrNull(1), row.Number(2)) { Pack = PackPlace.Read(row, 3) };
    }

    /// <summary>Returns the original bytes of the message.</summary>
    /// <exception cref="StoreUnavailableException">The body cannot be opened. Reading may throw this too.</exception>
    public async Task<Stream> OpenAsync(IBodyStore bodies, Stream content, CancellationToken cancellationToken)
    {
        var frames = ((SealedBodyStore)bodies).Reader.Frames;
        try
        {
            var body = await frames.OpenAsync(Body, Descriptor, Pack, cancellationToken).ConfigureAwait(false);
            return new PieceStream(body.Octets, PiecesAsync(frames, body, content, cancellationToken));
        }
        catch (ObjectStoreException failure)
        {
            throw Unreadable(failure);
        }
    }

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> PiecesAsync(
        FrameReader frames, SealedBody body, Stream content, [EnumeratorCancellation] CancellationToken stop)
    {
        yield return body.Inline;
        var buffer = new byte[Math.Min(SealedBody.FrameOctets, body.Octets - body.Inline.Length)];
        using var cipher = body.NewCipher();
        for (var frame = 1; frame <= body.Frames; frame++)
        {
            var (start, octets) = body.PlainRange(frame);
            var plain = buffer.AsMemory(0, octets);
            try
            {
                if (Name is not null && !ObjectNames.IsInDatabase(Name))
                {
                    _ = await frames.ReadAsync(body, Name, start, plain, stop).ConfigureAwait(false);
                }
                else
                {
                    var stored = new byte[body.StoredRange(frame).Octets];
                    await content.ReadExactlyAsync(stored, stop).ConfigureAwait(false);
                    cipher.Open(frame, stored, plain.Span);
                }
            }
            catch (Exception failure) when (failure is ObjectStoreException or CryptographicException)
            {
                throw Unreadable(failure);
            }

            yield return plain;
        }
    }

    private StoreUnavailableException Unreadable(Exception failure) => new(
        FormattableString.Invariant($"The sealed body of message {Body:X} in the backup cannot be read. ")
        + failure.Message,
        failure);
}
