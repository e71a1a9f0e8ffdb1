using System.Runtime.CompilerServices;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.Backups;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.Repair;

/// <summary>A body that was found unreadable.</summary>
/// <param name="Body">The body that holds the bytes, which for a local copy is the shared one.</param>
internal sealed record DamagedBody(long Body, string Problem)
{
    /// <summary>In a dry run, it is true if the body would be repaired.</summary>
    public bool IsRepaired { get; set; }

    /// <summary>False while the fault may still pass.</summary>
    public bool IsLost { get; init; }
}

/// <summary>A message that is only kept because a client has deleted its notice (decision 102).</summary>
internal sealed record DeletedNotice(int Folder, long Body, long Date, uint Octets);

/// <summary>
/// Finds the unreadable bodies for one restore, and repairs them in place (decision 101). It takes their content from
/// earlier packs, from a copy of the bucket, or from the backup.
/// </summary>
/// <remarks>Its methods throw <see cref="ObjectStoreException"/> if the bucket or its copy is unavailable.</remarks>
/// <param name="copy">A copy of the bucket, or null.</param>
internal sealed class RestoreRepair(BodyStorage storage, IObjectStore? copy, bool isDryRun, TimeProvider time)
{
    private const int BodiesPerQuery = 256;

    private const string ListCandidates = """
        SELECT own.id, b.id, coalesce(p.pack, 0), f.body, f.lost FROM body own
        LEFT JOIN body_tail t ON t.body = own.id JOIN body b ON b.id = coalesce(t.source, own.id)
        LEFT JOIN packed_body p ON p.body = b.id LEFT JOIN body_fault f ON f.body = b.id
        WHERE own.id = ANY ($1) AND (b.chunks < 0 OR f.body IS NOT NULL)
        """;

    private const string ListDeleted = """
        SELECT folder, body, internal_date, octets FROM served_notice n
        WHERE mailbox = $1 AND NOT EXISTS (SELECT 1 FROM message m WHERE m.body = n.body AND m.mailbox = n.mailbox)
        ORDER BY number
        """;

    private readonly FrameSearch _search = new(
        storage.Bodies.Rows.Engine, [.. new[] { storage.Bucket?.Objects, copy }.OfType<IObjectStore>()], storage.Keys);

    /// <summary>It keeps the last pack between calls, because moved messages are checked one by one.</summary>
    private BodyCheck? _check;

    private BodyRows Rows => storage.Bodies.Rows;

    /// <summary>Using it switches the node's reads, so a store without sealed bodies must not.</summary>
    private FrameReader Frames => storage.Bodies.Reader.Frames;

    /// <summary>Lists the messages that return once their body is repaired, so a restore must not add them.</summary>
    public async Task<IEnumerable<DeletedNotice>> ListDeletedAsync(long mailbox, CancellationToken cancellationToken)
    {
        var notices = await Rows.Engine.ReadAsync(
            session => session.ListAsync(ListDeleted, Read, mailbox), cancellationToken).ConfigureAwait(false);

        // A notice that was read in INBOX and again in Trash returns once.
        return notices.DistinctBy(static notice => notice.Body);

        static DeletedNotice Read(ISqlRow row) =>
            new((int)row.Number(0), row.Number(1), row.Number(2), (uint)row.Number(3));
    }

    /// <summary>Reads the bodies where they are stored, and repairs those that have another place.</summary>
    /// <returns>The bodies that could not be read, under the ids that were passed.</returns>
    public async Task<Dictionary<long, DamagedBody>> CheckAsync(
        IEnumerable<long> bodies, CancellationToken cancellationToken)
    {
        var candidates = new List<Candidate>();
        foreach (var some in bodies.Distinct().Chunk(BodiesPerQuery))
        {
            candidates.AddRange(await ListCandidatesAsync(some, cancellationToken).ConfigureAwait(false));
        }

        Dictionary<long, DamagedBody> damaged = [];

        // In this order, each pack is downloaded once.
        var sources = candidates.OrderBy(static each => each.Pack).GroupBy(static each => each.Source);
        foreach (var source in sources)
        {
            _check ??= new(Rows, Frames, storage.Keys);
            if (await _check.FindFaultAsync(source.Key, cancellationToken).ConfigureAwait(false) is not { } fault)
            {
                await ForgetAsync(source.First(), cancellationToken).ConfigureAwait(false);
                continue;
            }

            ThrowUnlessUnreadable(fault);
            var isRepaired = await TryPlacesAsync(source.Key, cancellationToken).ConfigureAwait(false);
            var isLost = source.First().IsLost || fault.State == FaultState.Lost;
            var found = new DamagedBody(source.Key, fault.Message) { IsRepaired = isRepaired, IsLost = isLost };
            foreach (var candidate in source)
            {
                damaged[candidate.Body] = found;
            }
        }

        return damaged;
    }

    /// <summary>Returns the shared body of a saved message, which lacks the head of a local copy.</summary>
    /// <exception cref="ObjectStoreException">The body cannot be opened. Reading may throw this too.</exception>
    public async Task<Stream?> UnsealAsync(SavedMessage message, Stream content, CancellationToken cancellationToken)
    {
        if (message.Problem is { } problem)
        {
            throw ObjectStoreException.OfDatabase(ObjectFault.Missing, problem);
        }

        if (message.Seal is not { } seal)
        {
            return null;
        }

        return await seal.OpenAsync(Frames, _search, content, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Repairs a body from the backup. The caller knows that the saved message has this very body.</summary>
    public async Task TryBackupAsync(
        DamagedBody damaged, SavedMessage message, Stream content, CancellationToken cancellationToken)
    {
        var row = await Rows.FindAsync(damaged.Body, 0, BodyLayout.HeadOctetsMax, cancellationToken)
            .ConfigureAwait(false);
        if (row?.Octets != message.SharedOctets)
        {
            return;
        }

        try
        {
            await using var unsealed = await UnsealAsync(message, content, cancellationToken).ConfigureAwait(false);
            var shared = unsealed ?? content;
            var known = await ReadKnownStartAsync(row, cancellationToken).ConfigureAwait(false);
            var start = new byte[known.Length];
            await shared.ReadExactlyAsync(start, cancellationToken).ConfigureAwait(false);
            if (start.AsSpan().SequenceEqual(known))
            {
                await using var whole = new SavedHead(start, start.Length).Open(shared, row.Octets);
                damaged.IsRepaired = await ReplaceAsync(row, whole, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (ObjectStoreException failure)
        {
            ThrowUnlessUnreadable(failure);
        }
    }

    /// <summary>Returns if the fault concerns one body only, so that the restore can go on with the next.</summary>
    public void ThrowUnlessUnreadable(ObjectStoreException failure)
    {
        if (failure.Fault == ObjectFault.Unavailable)
        {
            throw failure;
        }

        if (failure is { Fault: ObjectFault.Missing, Place.Length: > 0 }
            && storage.Bucket?.State is { IsChecked: false, Problem: { } doubt })
        {
            // This may be the wrong bucket, or one that is still being copied back.
            throw new ObjectStoreException(ObjectFault.Unavailable, $"{failure.Message} {doubt}", failure);
        }
    }

    /// <summary>Leaves out the plain bodies that no read has failed for, because the database is the truth.</summary>
    private async Task<IEnumerable<Candidate>> ListCandidatesAsync(long[] bodies, CancellationToken cancellationToken)
    {
        return await Rows.Engine.ReadByIndexAsync(
            session => session.ListAsync(ListCandidates, Read, bodies), cancellationToken).ConfigureAwait(false);

        static Candidate Read(ISqlRow row) =>
            new(row.Number(0), row.Number(1), row.Number(2), !row.IsNull(3), !row.IsNull(4));
    }

    /// <summary>The operator may have put the object back since its fault was recorded.</summary>
    private async Task ForgetAsync(Candidate readable, CancellationToken cancellationToken)
    {
        if (readable.HasFault && !isDryRun)
        {
            _ = await Rows.Engine.WriteAsync(
                session => BodyFaults.ForgetAsync(session, [readable.Source]), cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<bool> TryPlacesAsync(long body, CancellationToken cancellationToken)
    {
        var row = await Rows.FindAsync(body, 0, 0, cancellationToken).ConfigureAwait(false);
        if (row is not { IsSealed: true } || storage.Bucket is not { } bucket)
        {
            return false;
        }

        try
        {
            var found = row.Pack is null ? null : await FindFirstAsync(row, cancellationToken).ConfigureAwait(false);
            var opened = found?.Body ?? Frames.Open(body, row.Head);
            var inBucket = new FrameSearch(Rows.Engine, [bucket.Objects], storage.Keys);
            if (row.Name is null
                || await inBucket.HasRestAsync(opened, row.Name, cancellationToken).ConfigureAwait(false))
            {
                return await TakeAsync(row, found, bucket, cancellationToken).ConfigureAwait(false);
            }

            await using var content = new PieceStream(row.Octets, ReadAsync(opened, row.Name, cancellationToken));
            return copy is not null && await ReplaceAsync(row, content, cancellationToken).ConfigureAwait(false);
        }
        catch (ObjectStoreException failure) when (failure.Fault != ObjectFault.Unavailable)
        {
            return false;
        }
    }

    /// <summary>Completes a body whose own object, if it has one, is readable in the bucket.</summary>
    private async Task<bool> TakeAsync(BodyRow row, FoundFrame? found, Bucket bucket, CancellationToken stop)
    {
        if (isDryRun)
        {
            return true;
        }

        if (found is not null)
        {
            var repair = new BodyRepair(Rows, bucket.Objects, storage.Keys, time);
            return await repair.TakeAsync(row, found, isWhole: true, stop).ConfigureAwait(false)
                || await IsReadableAsync(row.Id, stop).ConfigureAwait(false);
        }

        // The bucket's fault has passed.
        _ = await Rows.Engine.WriteAsync(session => BodyFaults.ForgetAsync(session, [row.Id]), stop)
            .ConfigureAwait(false);
        return true;
    }

    private async Task<bool> ReplaceAsync(BodyRow row, Stream content, CancellationToken cancellationToken)
    {
        if (isDryRun)
        {
            await content.CopyToAsync(Stream.Null, cancellationToken).ConfigureAwait(false);
            return true;
        }

        return await storage.Replacer.ReplaceAsync(row, content, cancellationToken).ConfigureAwait(false)
            || await IsReadableAsync(row.Id, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>A body that has changed during its repair has usually been repaired by the nodes' own job.</summary>
    private async Task<bool> IsReadableAsync(long body, CancellationToken cancellationToken) =>
        await new BodyCheck(Rows, Frames, storage.Keys).FindFaultAsync(body, cancellationToken).ConfigureAwait(false)
            is null;

    private Task<FoundFrame> FindFirstAsync(BodyRow row, CancellationToken cancellationToken) =>
        _search.FindFirstAsync(row.Id, row.Head, row.Pack!, cancellationToken);

    /// <summary>Returns the part of the body that can still be read. A replacement must begin with it.</summary>
    private async Task<byte[]> ReadKnownStartAsync(BodyRow row, CancellationToken cancellationToken)
    {
        try
        {
            if (row.Pack is null)
            {
                return row.IsSealed ? Frames.Open(row.Id, row.Head).Inline : row.Head;
            }

            var found = await FindFirstAsync(row, cancellationToken).ConfigureAwait(false);
            return found.Body.Inline;
        }
        catch (ObjectStoreException failure) when (failure.Fault != ObjectFault.Unavailable)
        {
            return [];
        }
    }

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAsync(
        SealedBody body, string name, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        yield return body.Inline;
        await foreach (var piece in _search.ReadRestAsync(body, name, 1, cancellationToken).ConfigureAwait(false))
        {
            yield return piece;
        }
    }

    /// <param name="Source">The body that holds the bytes.</param>
    /// <param name="Pack">The id of its pack, or 0.</param>
    private readonly record struct Candidate(long Body, long Source, long Pack, bool HasFault, bool IsLost);
}
