using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ColdMail;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>Finds orphaned objects, and deletes released ones once no backup can need them.</summary>
/// <param name="retention">The age of the oldest backup that may be restored.</param>
internal sealed class ObjectCollector(
    ISqlEngine engine, IObjectStore objects, BucketOwnership ownership, TimeSpan retention, TimeProvider time)
{
    private const int ParallelRequests = 8;

    /// <summary>After this many failed deletions in a row, the failure is taken for an outage.</summary>
    private const int FailuresMax = 32;

    /// <summary>Deletes one batch, if this database owns the bucket. Returns the number of deleted objects.</summary>
    /// <exception cref="ObjectStoreException">No object could be deleted.</exception>
    public async Task<int> DeleteAsync(CancellationToken cancellationToken)
    {
        if ((await ListDueAsync(cancellationToken).ConfigureAwait(false)).Length == 0
            || await ownership.RenewAsync(isReadOnly: false, cancellationToken).ConfigureAwait(false) is not null)
        {
            return 0;
        }

        // The list is read again, because a claim may have restarted the retention before the check succeeded.
        var due = await ListDueAsync(cancellationToken).ConfigureAwait(false);
        var (deleted, failures) = (new List<string>(), new List<ObjectStoreException>());
        foreach (var some in due.Chunk(ParallelRequests).TakeWhile(_ => failures.Count < FailuresMax))
        {
            var results = await Task.WhenAll(some.Select(TryDeleteAsync)).ConfigureAwait(false);
            deleted.AddRange(some.Where((_, index) => results[index] is null));
            failures = results.Contains(null) ? [] : [.. failures, .. results.OfType<ObjectStoreException>()];
        }

        if (deleted.Count == 0 && failures.Count > 0)
        {
            throw failures[0];
        }

        _ = await engine.WriteAsync(session => ForgetAsync(session, [.. deleted]), cancellationToken)
            .ConfigureAwait(false);
        return deleted.Count;

        // An object that the server will not delete, such as a locked one, must not keep all others.
        async Task<ObjectStoreException?> TryDeleteAsync(string name)
        {
            try
            {
                await objects.DeleteAsync(name, cancellationToken).ConfigureAwait(false);
                return null;
            }
            catch (ObjectStoreException failure)
            {
                return failure;
            }
        }
    }

    /// <summary>Checks one page of the bucket.</summary>
    /// <returns>The objects without a row, and the last name of the page, which is null at the end.</returns>
    public async Task<(IReadOnlyList<ListedObject> Orphans, string? Last)> FindOrphansAsync(
        string? after, CancellationToken cancellationToken)
    {
        var own = await ownership.IdentifyAsync(cancellationToken).ConfigureAwait(false);
        var page = await objects.ListAsync(ObjectNames.PrefixOf(own.Store), after, cancellationToken)
            .ConfigureAwait(false);
        var unknown = await engine.ReadAsync(
            session => LooseObjects.FindUnknownAsync(session, [.. page.Select(static each => each.Name)]),
            cancellationToken).ConfigureAwait(false);
        List<ListedObject> orphans = [];
        foreach (var some in unknown.Chunk(ParallelRequests))
        {
            // An object may have been deleted, with its row, since it was listed.
            var sizes = await Task.WhenAll(some.Select(name => objects.SizeAsync(name, cancellationToken)))
                .ConfigureAwait(false);
            orphans.AddRange(some.Zip(sizes).Where(static each => each.Second is not null)
                .Select(static each => new ListedObject(each.First, each.Second!.Value)));
        }

        return (orphans, page.Count == 0 ? null : page[^1].Name);
    }

    public Task ReleaseAsync(IReadOnlyList<ListedObject> orphans, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            async session =>
            {
                foreach (var orphan in orphans)
                {
                    _ = await LooseObjects.ReleaseAsync(session, orphan.Name, time.GetUtcNow()).ConfigureAwait(false);
                }

                return true;
            },
            cancellationToken);

    private async ValueTask<int> ForgetAsync(ISqlSession session, string[] deleted)
    {
        _ = await LooseObjects.ForgetAsync(session, deleted).ConfigureAwait(false);
        return await ReplacedPacks.ExpireAsync(session, time.GetUtcNow() - retention).ConfigureAwait(false);
    }

    private async Task<string[]> ListDueAsync(CancellationToken cancellationToken) =>
    [
        .. await engine.ReadAsync(
            session => LooseObjects.ListReleasedAsync(session, time.GetUtcNow() - retention), cancellationToken)
            .ConfigureAwait(false),
    ];
}
