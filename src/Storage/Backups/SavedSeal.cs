using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Repair;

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
    /// <param name="search">Is used if the place that the backup names is missing or damaged.</param>
    /// <exception cref="ObjectStoreException">The body cannot be opened. Reading may throw this too.</exception>
    public async Task<Stream> OpenAsync(
        FrameReader frames, FrameSearch search, Stream content, CancellationToken cancellationToken)
    {
        var body = await OpenFirstAsync(frames, search, cancellationToken).ConfigureAwait(false);
        var pieces = Name is null || ObjectNames.IsInDatabase(Name)
            ? ReadSavedAsync(body, content, cancellationToken)
            : ReadObjectAsync(frames, search, body, cancellationToken);
        return new PieceStream(body.Octets, pieces);
    }

    /// <summary>Returns false if the backup lacks some of the frames that it should have itself.</summary>
    public bool IsComplete()
    {
        try
        {
            return Name is null || !ObjectNames.IsInDatabase(Name)
                || SealedHeader.Parse(Descriptor).StoredOctets == FrameOctets;
        }
        catch (CryptographicException)
        {
            return false;
        }
    }

    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadSavedAsync(
        SealedBody body, Stream content, [EnumeratorCancellation] CancellationToken stop)
    {
        yield return body.Inline;
        var buffer = new byte[Math.Min(SealedBody.FrameOctets, body.Octets - body.Inline.Length)];
        using var cipher = body.NewCipher();
        for (var frame = 1; frame <= body.Frames; frame++)
        {
            var plain = buffer.AsMemory(0, body.PlainRange(frame).Octets);
            var stored = new byte[body.StoredRange(frame).Octets];
            await content.ReadExactlyAsync(stored, stop).ConfigureAwait(false);
            try
            {
                cipher.Open(frame, stored, plain.Span);
            }
            catch (CryptographicException failure)
            {
                throw ObjectStoreException.OfDatabase(ObjectFault.Damaged, "The backup has a damaged frame.", failure);
            }

            yield return plain;
        }
    }

    private async Task<SealedBody> OpenFirstAsync(FrameReader frames, FrameSearch search, CancellationToken stop)
    {
        try
        {
            return await frames.OpenAsync(Body, Descriptor, Pack, stop).ConfigureAwait(false);
        }
        catch (ObjectStoreException failure) when (failure.Fault != ObjectFault.Unavailable && Pack is not null)
        {
            var found = await search.FindFirstAsync(Body, Descriptor, Pack, stop).ConfigureAwait(false);
            return found.Body;
        }
    }

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadObjectAsync(
        FrameReader frames, FrameSearch search, SealedBody body, [EnumeratorCancellation] CancellationToken stop)
    {
        yield return body.Inline;
        var buffer = new byte[SealedBody.FrameOctets];
        var frame = 1;
        for (; frame <= body.Frames; frame++)
        {
            var (start, octets) = body.PlainRange(frame);
            var plain = buffer.AsMemory(0, octets);
            try
            {
                _ = await frames.ReadAsync(body, Name, start, plain, stop).ConfigureAwait(false);
            }
            catch (ObjectStoreException failure) when (failure.Fault != ObjectFault.Unavailable)
            {
                break;
            }

            yield return plain;
        }

        await foreach (var piece in search.ReadRestAsync(body, Name!, frame, stop).ConfigureAwait(false))
        {
            yield return piece;
        }
    }
}
