using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Storage.ColdMail;

/// <summary>
/// Checks the packed bodies, with one request for each pack and for each object of a large body. Like
/// <see cref="BodyWalk"/>, it works in steps and keeps no state between them.
/// </summary>
/// <param name="isQuick">Only compares the sizes of objects, without reading them.</param>
internal sealed class PackAudit(BodyStorage storage, bool isQuick, TimeProvider time)
{
    /// <inheritdoc cref="BodyWalk.RequestsPerSecond"/>
    public long RequestsPerSecond { get; init; } = WalkPace.Unlimited;

    private ISqlEngine Engine => storage.Bodies.Rows.Engine;

    private FrameReader Frames => storage.Bodies.Reader.Frames;

    /// <param name="after">The id of the last pack that was checked, or 0.</param>
    /// <exception cref="StoreUnavailableException">The database or the object store is unavailable.</exception>
    public async Task<WalkStep> StepAsync(long after, long octetsPerSecond, CancellationToken cancellationToken)
    {
        var pace = new WalkPace(isQuick ? WalkPace.Unlimited : octetsPerSecond, RequestsPerSecond, time);
        List<long> intact = [];
        List<BodyFinding> findings = [];
        while (!pace.IsStepOver && findings.Count < BodyWalk.FindingsPerStep)
        {
            var pack = await Engine.ReadAsync(session => PackRows.FindNextAsync(session, after), cancellationToken)
                .ConfigureAwait(false);
            if (pack is null)
            {
                return new(null, 1, intact, pace.Octets, findings);
            }

            after = pack.Id;
            var members = await Engine.ReadByIndexAsync(
                session => PackRows.ListMembersAsync(session, pack), cancellationToken).ConfigureAwait(false);
            await pace.AddAsync(0, 1, cancellationToken).ConfigureAwait(false);

            // If the pack is lost, each body's check awaits the same failure.
            var frames = ReadAsync(pack, cancellationToken);
            foreach (var some in members.Chunk(BodyWalk.ParallelBodies))
            {
                var results = await Task.WhenAll(some.Select(member => TryAsync(member, frames, cancellationToken)))
                    .ConfigureAwait(false);
                findings.AddRange(results.Select(static result => result.Finding).OfType<BodyFinding>());
                intact.AddRange(some.Where((_, index) => results[index].IsIntact).Select(static one => one.Body));
                var objects = some.Count(static member => member.Name is not null);
                await pace.AddAsync(some.Sum(static member => member.Octets), objects, cancellationToken)
                    .ConfigureAwait(false);
            }
        }

        var position = await storage.Bodies.Rows.PositionAsync("pack", after, cancellationToken).ConfigureAwait(false);
        return new(after, position, intact, pace.Octets, findings);
    }

    /// <summary>Returns the bytes of the pack. A quick audit gets none.</summary>
    private async Task<ReadOnlyMemory<byte>> ReadAsync(Pack pack, CancellationToken cancellationToken)
    {
        if (isQuick)
        {
            await Frames.CheckSizeAsync(pack.Name, pack.Octets, cancellationToken).ConfigureAwait(false);
            return default;
        }

        return await Frames.Objects.ReadPackAsync(pack.Name, 0, (int)pack.Octets, cancellationToken)
            .ConfigureAwait(false);
    }

    private async Task<(bool IsIntact, BodyFinding? Finding)> TryAsync(
        PackMember member, Task<ReadOnlyMemory<byte>> reading, CancellationToken cancellationToken)
    {
        var name = member.Place.Name;
        try
        {
            var frames = await reading.ConfigureAwait(false);
            var body = isQuick ? null
                : member.Place.Open(member.Body, member.Header, member.Place.CutFrom(frames).Span, storage.Keys);
            if (member.Name is not null)
            {
                name = member.Name;
                await CheckObjectAsync(member, body, cancellationToken).ConfigureAwait(false);
            }

            return (true, null);
        }
        catch (ObjectStoreException failure) when (failure.Fault != ObjectFault.Unavailable)
        {
            return (false, await ReportAsync(member, name, failure, cancellationToken).ConfigureAwait(false));
        }
        catch (ObjectStoreException failure)
        {
            throw new StoreUnavailableException(failure.Message, failure);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new StoreUnavailableException($"A temporary file cannot be written: {failure.Message}", failure);
        }
    }

    /// <param name="body">Null in a quick audit.</param>
    private Task CheckObjectAsync(PackMember member, SealedBody? body, CancellationToken cancellationToken)
    {
        if (body is not null)
        {
            return Frames.CheckAsync(body, member.Name!, isQuick: false, cancellationToken);
        }

        try
        {
            var octets = SealedHeader.Parse(member.Header).StoredOctets;
            return Frames.CheckSizeAsync(member.Name!, octets, cancellationToken);
        }
        catch (CryptographicException failure)
        {
            throw ObjectStoreException.OfDatabase(
                ObjectFault.Damaged, $"Its row is damaged: {failure.Message}", failure);
        }
    }

    /// <summary>Returns null if the body has been moved or deleted meanwhile. Its objects may then be gone.</summary>
    private async Task<BodyFinding?> ReportAsync(
        PackMember member, string name, ObjectStoreException failure, CancellationToken cancellationToken)
    {
        var row = await storage.Bodies.Rows.FindAsync(member.Body, 0, 0, cancellationToken).ConfigureAwait(false);
        if (row?.Pack != member.Place)
        {
            return null;
        }

        var form = new BodyForm(member.Body, member.Octets, IsSealed: true, name);
        return await BodyFinding.OfAsync(Engine, form, failure, cancellationToken).ConfigureAwait(false);
    }
}
