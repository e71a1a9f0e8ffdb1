using MailCluster.Actors.Storage;
using MailCluster.Objects;

namespace MailCluster.Storage.Spares;

/// <summary>
/// Reads an object from its spare in the database if the bucket lacks it. It does so whatever Store.Objects.CopyLag is
/// on this node, because another site has written the spares.
/// </summary>
internal sealed class ObjectsWithSpares(IObjectStore bucket, SpareStore spares) : IObjectStore
{
    public async Task<long?> GetAsync(
        string name, long offset, long octets, Stream target, CancellationToken cancellationToken)
    {
        var size = await bucket.GetAsync(name, offset, octets, target, cancellationToken).ConfigureAwait(false);
        if (size is not null)
        {
            return size;
        }

        try
        {
            if (await spares.FindSizeAsync(name, cancellationToken).ConfigureAwait(false) is not { } kept)
            {
                return null;
            }

            var end = offset + Math.Min(octets, kept - offset);
            if (await spares.TryCopyAsync(name, offset, end, target, cancellationToken).ConfigureAwait(false))
            {
                return kept;
            }

            throw new ObjectStoreException(ObjectFault.Unavailable, $"The spare of {name} was dropped during a read.");
        }
        catch (StoreUnavailableException failure)
        {
            throw Unavailable(failure);
        }
    }

    public async Task<long?> SizeAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await bucket.SizeAsync(name, cancellationToken).ConfigureAwait(false)
                ?? await spares.FindSizeAsync(name, cancellationToken).ConfigureAwait(false);
        }
        catch (StoreUnavailableException failure)
        {
            throw Unavailable(failure);
        }
    }

    public Task PutAsync(string name, Stream content, CancellationToken cancellationToken) =>
        bucket.PutAsync(name, content, cancellationToken);

    public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
        bucket.DeleteAsync(name, cancellationToken);

    public Task<IReadOnlyList<ListedObject>> ListAsync(
        string prefix, string? after, CancellationToken cancellationToken) =>
        bucket.ListAsync(prefix, after, cancellationToken);

    public Task<string?> AdviseAsync(CancellationToken cancellationToken) => bucket.AdviseAsync(cancellationToken);

    public void Dispose() => bucket.Dispose();

    private static ObjectStoreException Unavailable(StoreUnavailableException failure) =>
        new(ObjectFault.Unavailable, failure.Message, failure);
}
