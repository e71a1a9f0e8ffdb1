using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Shared;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.Repair;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>
/// Reads bodies in any form, with one query for a small one. A body can change its form between two queries, so a read
/// that misses a chunk or a frame starts once more from the row.
/// </summary>
internal sealed class BodyRowReader(
    BodyRows rows, FrameReader frames, FailedReads failedReads, TimeProvider time, ILogger log)
{
    /// <summary>The opened descriptors of the large bodies that are being read, at about 17 KiB each.</summary>
    private readonly BoundedCache<long, (SealedBody Body, string Name)> _open = new(256, TimeSpan.FromMinutes(1), time);

    /// <summary>
    /// The ranges in which reads of large bodies have found damage. A later read tries that range first, so that it
    /// fails before its response has begun.
    /// </summary>
    private readonly BoundedCache<long, (long Start, long End)> _damaged = new(4096, TimeSpan.FromDays(1), time);

    public FrameReader Frames => frames;

    public static ObjectStoreException MissingChunk() =>
        ObjectStoreException.OfDatabase(ObjectFault.Missing, "One of its chunks is missing in the database.");

    public async ValueTask<int> ReadAsync(
        long body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        try
        {
            if (offset > 0 && _open.TryGet(body, out var open))
            {
                return await frames.ReadAsync(open.Body, open.Name, offset, destination, cancellationToken)
                    .ConfigureAwait(false);
            }
        }
        catch (ObjectStoreException)
        {
            _open.Remove(body);
        }

        return await ReadAsync(
            await FindAsync(body, offset, destination.Length, cancellationToken).ConfigureAwait(false), offset,
            destination, cancellationToken).ConfigureAwait(false);
    }

    public async ValueTask<int> ReadMessageAsync(
        MailboxId mailbox, MessageNumber number, BodyId body, Memory<byte> destination,
        CancellationToken cancellationToken) =>
        await rows.FindOfMessageAsync(mailbox.Value, number.Value, body.Value, destination.Length, cancellationToken)
            .ConfigureAwait(false) is { } row
            ? await ReadAsync(row, 0, destination, cancellationToken).ConfigureAwait(false) : -1;

    /// <summary>Also stops before a body whose object cannot be read, unless that is the first body.</summary>
    public async ValueTask<int> ReadBeginningsAsync(
        ReadOnlyMemory<BodyBeginning> beginnings, Memory<byte> destination, CancellationToken cancellationToken)
    {
        var wanted = beginnings.ToArray();
        var found = wanted is [var one]
            ? await rows.FindAsync(one.Body.Value, 0, one.Octets, cancellationToken).ConfigureAwait(false) is { } only
                ? [only] : []
            : await rows.ListAsync(
                [.. wanted.Select(static each => each.Body.Value)],
                wanted.Aggregate(0, static (max, each) => Math.Max(max, each.Octets)), cancellationToken)
                .ConfigureAwait(false);
        if (found.Length > 1)
        {
            frames.Packs?.Prefetch(found.Select(static row => row.Pack).OfType<PackPlace>());
        }

        var count = 0;
        for (; count < wanted.Length && found.FirstOrDefault(IsNext) is { } row; count++)
        {
            destination = destination[wanted[count].Gap..];
            try
            {
                _ = await ReadAsync(row, 0, destination[..wanted[count].Octets], cancellationToken)
                    .ConfigureAwait(false);
            }
            catch (StoreUnavailableException failure) when (count > 0 && failure.InnerException is ObjectStoreException)
            {
                break;
            }

            destination = destination[wanted[count].Octets..];
        }

        return count;

        bool IsNext(BodyRow row) => row.Id == wanted[count].Body.Value;
    }

    /// <summary>Returns false if the body is not staged in sealed form.</summary>
    public async ValueTask<bool> TryReadStagedAsync(
        long body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        if (await rows.FindStagedAsync(body, cancellationToken).ConfigureAwait(false) is not { } row
            || offset + destination.Length > row.Octets)
        {
            return false;
        }

        try
        {
            var staged = frames.Open(body, row.Head);
            _ = await frames.ReadAsync(
                staged, row.Name, staged.Octets - row.Octets + offset, destination, cancellationToken)
                .ConfigureAwait(false);
            return true;
        }
        catch (ObjectStoreException failure)
        {
            // The message is not committed yet, so its sender is told to try again, and no fault is recorded.
            throw Report(row, failure);
        }
    }

    private async ValueTask<BodyRow> FindAsync(long body, long offset, int octets, CancellationToken stop) =>
        await rows.FindAsync(body, offset, octets, stop).ConfigureAwait(false) ?? throw DeletedBody.Failure(body);

    private async ValueTask<int> ReadAsync(
        BodyRow row, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        try
        {
            return await ReadRowAsync(row, offset, destination, cancellationToken).ConfigureAwait(false);
        }
        catch (ObjectStoreException failure)
        {
            if (failure.Fault != ObjectFault.Unavailable && row.Name is not null && !_damaged.TryGet(row.Id, out _))
            {
                _open.Remove(row.Id);
                _damaged.Set(row.Id, (offset, Math.Min(offset + destination.Length, row.Octets)));
            }

            var now = failure.Fault != ObjectFault.Missing ? row
                : await FindAsync(row.Id, offset, destination.Length, cancellationToken).ConfigureAwait(false);
            if (now.IsAtPlaceOf(row))
            {
                throw Report(row, await JudgeAsync(row, failure, cancellationToken).ConfigureAwait(false));
            }

            return await ReadAsync(now, offset, destination, cancellationToken).ConfigureAwait(false);
        }
    }

    private async ValueTask<int> ReadRowAsync(
        BodyRow row, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        if (row.IsSealed)
        {
            var body = await frames.OpenAsync(row, cancellationToken).ConfigureAwait(false);
            if (offset + destination.Length > body.Inline.Length && _damaged.TryGet(row.Id, out var range))
            {
                for (var at = range.Start; at < range.End + SealedBody.FrameOctets; at += SealedBody.FrameOctets)
                {
                    _ = await frames.ReadAsync(
                        body, row.Name, Math.Min(at, range.End - 1), new byte[1], cancellationToken)
                        .ConfigureAwait(false);
                }

                _damaged.Remove(row.Id);
            }

            var count = await frames.ReadAsync(body, row.Name, offset, destination, cancellationToken)
                .ConfigureAwait(false);
            if (row.Name is not null && offset + count > body.Inline.Length && offset + count < body.Octets)
            {
                _open.Set(row.Id, (body, row.Name));
            }

            return count;
        }

        var wanted = (int)Math.Clamp(row.Octets - offset, 0, destination.Length);
        var done = Math.Min(row.Head.Length, wanted);
        row.Head.AsMemory(0, done).CopyTo(destination);
        if (done < wanted && row.Tail is { } tail)
        {
            return done + await ReadAsync(
                tail.Source, offset + done - tail.Added, destination[done..wanted], cancellationToken)
                .ConfigureAwait(false);
        }

        while (done < wanted)
        {
            var (index, within) = Math.DivRem(offset + done - row.HeadOctets, BodyLayout.ChunkOctets);
            var part = await rows.FindChunkAsync(row.Id, (int)index + 1, (int)within, wanted - done, cancellationToken)
                .ConfigureAwait(false);
            if (part is not { Length: > 0 })
            {
                throw MissingChunk();
            }

            part.CopyTo(destination[done..]);
            done += part.Length;
        }

        return wanted;
    }

    private async ValueTask<ObjectStoreException> JudgeAsync(
        BodyRow row, ObjectStoreException failure, CancellationToken cancellationToken)
    {
        if (failure.Fault == ObjectFault.Unavailable)
        {
            return failure;
        }

        var isMissingObject = failure is { Fault: ObjectFault.Missing, Place.Length: > 0 };
        if (isMissingObject && frames.State is { IsChecked: false, Problem: { } doubt })
        {
            // The object is not even suspected if this is the wrong bucket, or one that is still being copied back.
            return new(ObjectFault.Unavailable, $"{failure.Message} {doubt}", failure);
        }

        return await failedReads.JudgeAsync(row, failure, cancellationToken).ConfigureAwait(false);
    }

    private StoreUnavailableException Report(BodyRow row, ObjectStoreException failure)
    {
        var problem = FormattableString.Invariant($"The body of message {row.Id:X} cannot be read. {failure.Message}");
        frames.Metrics?.ReadFailed(failure.Fault);
        if (failure.State == FaultState.Lost)
        {
            BodyLog.Lost(log, problem);
        }

        return new(problem, failure);
    }
}
