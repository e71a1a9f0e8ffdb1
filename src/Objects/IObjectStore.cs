using MailCluster.Actors.Storage;

namespace MailCluster.Objects;

internal readonly record struct ListedObject(string Name, long Octets);

/// <summary>
/// A bucket or a directory of named objects. Every method throws <see cref="ObjectStoreException"/> on failure.
/// </summary>
internal interface IObjectStore : IDisposable
{
    /// <summary>Stores a whole seekable stream. The object is durable when the task completes.</summary>
    Task PutAsync(string name, Stream content, CancellationToken cancellationToken);

    /// <summary>
    /// Copies up to <paramref name="octets"/> bytes from the offset into the target, which must be empty and seekable.
    /// </summary>
    /// <returns>The size of the whole object, or null if it does not exist.</returns>
    Task<long?> GetAsync(string name, long offset, long octets, Stream target, CancellationToken cancellationToken);

    /// <summary>Returns null if the object does not exist.</summary>
    Task<long?> SizeAsync(string name, CancellationToken cancellationToken);

    /// <summary>It is no error if the object does not exist.</summary>
    Task DeleteAsync(string name, CancellationToken cancellationToken);

    /// <summary>Returns the next objects with this prefix in ordinal order. The list is empty at the end.</summary>
    Task<IReadOnlyList<ListedObject>> ListAsync(string prefix, string? after, CancellationToken cancellationToken);

    /// <summary>Returns what the operator should change in the bucket's settings, or null. It never fails.</summary>
    Task<string?> AdviseAsync(CancellationToken cancellationToken) => Task.FromResult<string?>(null);
}

internal static class ObjectStores
{
    /// <summary>The most objects that one listing returns, as in S3's ListObjectsV2.</summary>
    public const int ListedMax = 1000;

    /// <summary>The object that names the owner of a bucket. It is written before any other.</summary>
    public const string MarkerName = "mailcluster-owner.json";

    /// <summary>Creates the client without sending a request.</summary>
    /// <exception cref="ObjectStoreException">The credentials or the CA file cannot be read.</exception>
    public static IObjectStore Open(ObjectStoreOptions options) => options.Kind == ObjectStoreKind.S3
        ? new S3ObjectStore(options)
        : new DirectoryObjectStore(options.Directory) { Timeout = options.Timeout };

    /// <summary>Copies until the source ends, but at most the given number of bytes.</summary>
    public static async Task CopyAsync(Stream source, Stream target, long octets, CancellationToken cancellationToken)
    {
        using var buffer = System.Buffers.MemoryPool<byte>.Shared.Rent(64 * 1024);
        while (octets > 0 && await source.ReadAsync(
            buffer.Memory[..(int)Math.Min(octets, buffer.Memory.Length)], cancellationToken).ConfigureAwait(false)
            is > 0 and var count)
        {
            target.Write(buffer.Memory.Span[..count]);
            octets -= count;
        }
    }
}
