using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Repair;

/// <summary>
/// Repairs a packed body from an earlier pack (decision 101). The frame goes back into the body's row, so the body
/// keeps its id and its key, and nothing is written to the bucket.
/// </summary>
internal sealed class BodyRepair(BodyRows rows, IObjectStore objects, IKeyWrapper keys, TimeProvider time)
{
    /// <summary>The packer skips what is still packed, so these mailboxes only get the body packed again.</summary>
    private const string PackAgain = """
        DELETE FROM pack_position WHERE mailbox IN (
            SELECT mailbox FROM message WHERE body = $1
            UNION ALL SELECT m.mailbox FROM body_tail t JOIN message m ON m.body = t.body WHERE t.source = $1)
        """;

    private readonly FrameSearch _search = new(rows.Engine, [objects], keys);

    /// <summary>Takes a locked body, whose row has its first part again, out of its pack.</summary>
    public static async ValueTask UnpackAsync(ISqlSession session, long body, DateTimeOffset now)
    {
        if (await PackChanges.RemoveAsync(session, [body], now).ConfigureAwait(false))
        {
            _ = await session.RunAsync(PackAgain, body).ConfigureAwait(false);
        }
    }

    /// <summary>Leaves a body alone if its present pack can be read, or if no earlier pack has it.</summary>
    /// <param name="body">For a local copy, the body in which it continues is repaired.</param>
    /// <returns>True if the body was repaired, and all of it can be read now.</returns>
    /// <exception cref="StoreUnavailableException">The database or the object store is unavailable.</exception>
    public async Task<bool> TryEarlierPlacesAsync(long body, CancellationToken cancellationToken)
    {
        var row = await rows.FindAsync(body, 0, 0, cancellationToken).ConfigureAwait(false);
        if (row?.Tail is { } tail)
        {
            return await TryEarlierPlacesAsync(tail.Source, cancellationToken).ConfigureAwait(false);
        }

        if (row?.Pack is not { } present)
        {
            return false;
        }

        try
        {
            var found = await _search.FindFirstAsync(body, row.Head, present, cancellationToken).ConfigureAwait(false);
            if (found.Place == present)
            {
                return false;
            }

            // The first part is also taken if the rest is lost, because the earlier pack will be deleted.
            var isWhole = row.Name is null
                || await _search.HasRestAsync(found.Body, row.Name, cancellationToken).ConfigureAwait(false);
            var isTaken = await TakeAsync(row, found, isWhole, cancellationToken).ConfigureAwait(false);
            return isTaken && isWhole;
        }
        catch (ObjectStoreException failure) when (failure.Fault != ObjectFault.Unavailable)
        {
            return false;
        }
        catch (ObjectStoreException failure)
        {
            throw new StoreUnavailableException(failure.Message, failure);
        }
    }

    /// <summary>Puts frame 0 back into the row of a packed body.</summary>
    /// <param name="isWhole">The rest of the body can be read too, so its fault is over.</param>
    /// <returns>False if the body has been changed or deleted meanwhile.</returns>
    public Task<bool> TakeAsync(BodyRow row, FoundFrame found, bool isWhole, CancellationToken cancellationToken) =>
        rows.Engine.WriteAsync(
            async session =>
            {
                // The header has the key, so the frame belongs to the row for as long as the head is that header.
                byte[] descriptor = [.. row.Head, .. found.Frame.Span];
                var changed = await session.RunAsync(
                    "UPDATE body SET head = $3 WHERE id = $1 AND head = $2", row.Id, row.Head, descriptor)
                    .ConfigureAwait(false);
                if (changed == 0)
                {
                    return false;
                }

                await UnpackAsync(session, row.Id, time.GetUtcNow()).ConfigureAwait(false);
                if (isWhole)
                {
                    _ = await BodyFaults.ForgetAsync(session, [row.Id]).ConfigureAwait(false);
                }

                return true;
            },
            cancellationToken);
}
