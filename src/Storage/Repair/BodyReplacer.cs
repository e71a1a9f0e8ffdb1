using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Repair;

/// <summary>
/// Stores the content of an unreadable body again under its id. The new form is complete in the database before one
/// transaction switches to it, so the repair does not depend on the bucket. A job then makes it an object again.
/// </summary>
/// <param name="unmoved">Null if this node has neither an object store nor sealed bodies.</param>
internal sealed class BodyReplacer(BodyRows rows, FrameWriter writer, UnmovedBodies? unmoved, TimeProvider time)
{
    /// <param name="content">Exactly the bytes of the body. Its failures pass, and leave the body as it was.</param>
    /// <returns>False if the body has been changed or deleted meanwhile.</returns>
    /// <exception cref="StoreUnavailableException">The database or the local disk is unavailable.</exception>
    public async Task<bool> ReplaceAsync(BodyRow row, Stream content, CancellationToken cancellationToken)
    {
        var form = new BodyForm(row.Id, row.Octets, row.IsSealed, row.Name, IsPacked: row.Pack is not null);
        var stored = await StoreAsync(form, row.HeadOctets, content, cancellationToken).ConfigureAwait(false);
        if (stored is null || !await rows.Engine.WriteAsync(SwitchAsync, cancellationToken).ConfigureAwait(false))
        {
            return false;
        }

        if (unmoved is not null && row.Octets > BodyLayout.HeadOctetsMax)
        {
            await unmoved.AddAsync(row.Id).ConfigureAwait(false);
        }

        return true;

        async ValueTask<bool> SwitchAsync(ISqlSession session)
        {
            var now = time.GetUtcNow();
            if (!await rows.SwitchAsync(session, form, stored.Head, stored.Chunks, stored.Name, now)
                .ConfigureAwait(false))
            {
                return false;
            }

            await BodyRepair.UnpackAsync(session, row.Id, now).ConfigureAwait(false);
            _ = await BodyFaults.ForgetAsync(session, [row.Id]).ConfigureAwait(false);
            return true;
        }
    }

    private static async Task<byte[]> ReadAsync(Stream content, long octets, CancellationToken cancellationToken)
    {
        var piece = new byte[octets];
        await content.ReadExactlyAsync(piece, cancellationToken).ConfigureAwait(false);
        return piece;
    }

    private async Task<StoredForm?> StoreAsync(BodyForm body, int headOctets, Stream content, CancellationToken stop)
    {
        if (!body.IsSealed)
        {
            // The chunks that still exist begin after a head of this size.
            return await StorePlainAsync(body, headOctets, content, stop).ConfigureAwait(false);
        }

        if (!writer.Keys.CanSeal)
        {
            return await StorePlainAsync(body, BodyLayout.HeadOctetsMax, content, stop).ConfigureAwait(false);
        }

        if (body.Octets > BodyLayout.HeadOctetsMax)
        {
            return await SealLargeAsync(body, content, stop).ConfigureAwait(false);
        }

        var whole = await ReadAsync(content, body.Octets, stop).ConfigureAwait(false);
        return new(SealedBody.SealWhole(body.Id, whole, writer.Keys), BodyRows.Sealed, null);
    }

    private async Task<StoredForm?> StorePlainAsync(
        BodyForm body, int headOctets, Stream content, CancellationToken cancellationToken)
    {
        var head = await ReadAsync(content, Math.Min(headOctets, body.Octets), cancellationToken).ConfigureAwait(false);
        var chunks = 0;
        for (var left = body.Octets - head.Length; left > 0; left -= BodyLayout.ChunkOctets)
        {
            var chunk = await ReadAsync(content, Math.Min(BodyLayout.ChunkOctets, left), cancellationToken)
                .ConfigureAwait(false);
            if (!await rows.InsertChunkAsync(body, ++chunks, chunk, cancellationToken).ConfigureAwait(false))
            {
                return null;
            }
        }

        return new(head, chunks, null);
    }

    private async Task<StoredForm> SealLargeAsync(BodyForm body, Stream content, CancellationToken cancellationToken)
    {
        var first = await ReadAsync(content, ISealedBodies.InlineOctets, cancellationToken).ConfigureAwait(false);
        using var file = await writer.SealAsync(body.Id, body.Octets, FillAsync).ConfigureAwait(false);
        var name = await writer.InsertAsync(file, null, cancellationToken).ConfigureAwait(false);
        return new(file.Descriptor, BodyRows.Sealed, name);

        // Sealing reads the frames in their order, and the first part last.
        ValueTask FillAsync(long offset, Memory<byte> destination)
        {
            if (offset > 0)
            {
                return content.ReadExactlyAsync(destination, cancellationToken);
            }

            first.CopyTo(destination);
            return ValueTask.CompletedTask;
        }
    }

    private sealed record StoredForm(byte[] Head, int Chunks, string? Name);
}
