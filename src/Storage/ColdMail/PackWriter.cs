using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Spares;

namespace MailCluster.Storage.ColdMail;

/// <param name="Id">It is drawn from the ids of bodies, and ends the name.</param>
internal readonly record struct PackName(long Id, string Name);

/// <summary>Stores new packs, and switches their bodies to them.</summary>
/// <remarks>Its methods throw <see cref="ObjectStoreException"/> or <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class PackWriter(
    ISqlEngine engine, IObjectStore objects, IKeyWrapper keys, Func<PackName> newName, PackLimits limits,
    SpareStore spares, TimeProvider time)
{
    public PackLimits Limits => limits;

    public PackContent Begin(long mailbox, long firstNumber) => new(mailbox, firstNumber, limits, keys);

    /// <summary>Copies the bodies that an existing pack still holds.</summary>
    public async Task CopyAsync(Pack pack, PackContent content, CancellationToken cancellationToken)
    {
        var frames = await objects.ReadPackAsync(pack.Name, 0, (int)pack.Octets, cancellationToken)
            .ConfigureAwait(false);
        var members = await engine.ReadByIndexAsync(
            session => PackRows.ListMembersAsync(session, pack), cancellationToken).ConfigureAwait(false);
        content.Add(pack, members, frames);
    }

    /// <summary>Like <see cref="CopyAsync"/>, for a pack that can as well stay as it is.</summary>
    public async Task<bool> TryCopyAsync(Pack pack, PackContent content, CancellationToken cancellationToken)
    {
        try
        {
            await CopyAsync(pack, content, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (ObjectStoreException)
        {
            return false;
        }
    }

    /// <summary>Begins with the mailbox's previous pack if that is small, so that small packs do not pile up.</summary>
    /// <param name="isWanted">Says whether the new pack has room for that one.</param>
    public async Task JoinPreviousAsync(PackContent content, Func<Pack, bool> isWanted, CancellationToken stop)
    {
        var previous = await engine.ReadByIndexAsync(
            session => PackRows.FindBeforeAsync(session, content.Mailbox, content.FirstNumber), stop)
            .ConfigureAwait(false);
        if (previous is not null && limits.IsSmall(previous) && isWanted(previous))
        {
            _ = await TryCopyAsync(previous, content, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Stores the pack, reads it back, and only then lets the rows give up their bytes.</summary>
    /// <returns>The entries that were switched. If there are none, the pack is an abandoned write.</returns>
    /// <param name="alongside">Runs in the transaction that switches the bodies, and gets their entries.</param>
    public async Task<IReadOnlyList<PackEntry>> StoreAsync(
        PackContent content, Func<ISqlSession, IReadOnlyList<PackEntry>, ValueTask<int>>? alongside,
        CancellationToken cancellationToken)
    {
        if (content.Entries.Count == 0)
        {
            return [];
        }

        var pack = newName();
        var frames = content.Frames;
        _ = await engine.WriteAsync(
            session => LooseObjects.BeginAsync(session, pack.Name, time.GetUtcNow()), cancellationToken)
            .ConfigureAwait(false);
        await objects.PutAsync(pack.Name, new MemoryStream(frames.Array!, 0, frames.Count), cancellationToken)
            .ConfigureAwait(false);
        await VerifyAsync(pack.Name, frames, cancellationToken).ConfigureAwait(false);
        await spares.KeepAsync(pack.Name, frames.Count, Cut, cancellationToken).ConfigureAwait(false);
        return await engine.WriteAsync(CommitAsync, cancellationToken).ConfigureAwait(false);

        byte[] Cut((long Start, int Octets) range) => frames.Slice((int)range.Start, range.Octets).ToArray();

        async ValueTask<IReadOnlyList<PackEntry>> CommitAsync(ISqlSession session)
        {
            var switched = await PackChanges.CommitAsync(session, pack, content, time.GetUtcNow())
                .ConfigureAwait(false);
            if (alongside is not null)
            {
                _ = await alongside(session, switched).ConfigureAwait(false);
            }

            return switched;
        }
    }

    /// <summary>A difference is a fault of the object store, and no mail is lost by it.</summary>
    private async Task VerifyAsync(string name, ArraySegment<byte> frames, CancellationToken cancellationToken)
    {
        var stored = new MemoryStream(frames.Count);
        _ = await objects.GetAsync(name, 0, frames.Count, stored, cancellationToken).ConfigureAwait(false);
        if (!stored.GetBuffer().AsSpan(0, (int)stored.Length).SequenceEqual(frames))
        {
            throw new ObjectStoreException(
                ObjectFault.Unavailable, $"The new pack {name} was not read back as it was written, and is not used.");
        }
    }
}
