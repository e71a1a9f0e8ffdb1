using MailCluster.Actors.Storage;
using MailCluster.Objects;

namespace MailCluster.Storage.ColdMail;

/// <summary>Reads packs from the object store into memory, without using any cache.</summary>
internal static class PackDownloads
{
    /// <summary>Returns fewer bytes if the pack is truncated, so that its other bodies stay readable.</summary>
    /// <exception cref="ObjectStoreException">The pack is missing, or the object store is unavailable.</exception>
    public static async Task<ReadOnlyMemory<byte>> ReadPackAsync(
        this IObjectStore objects, string name, long start, int octets, CancellationToken cancellationToken)
    {
        var content = new MemoryStream(octets);
        var size = await objects.GetAsync(name, start, octets, content, cancellationToken).ConfigureAwait(false)
            ?? throw Missing(name);
        if (content.Length < Math.Min(octets, size - start))
        {
            throw new ObjectStoreException(ObjectFault.Unavailable, $"The download of the pack {name} ended early.");
        }

        return content.GetBuffer().AsMemory(0, (int)content.Length);
    }

    public static ObjectStoreException Missing(string name) =>
        ObjectStoreException.OfObject(ObjectFault.Missing, name, $"The pack {name} is missing.");

    public static ObjectStoreException Truncated(string name) =>
        ObjectStoreException.OfObject(ObjectFault.Damaged, name, $"The pack {name} is truncated.");
}
