using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Objects;

namespace MailCluster.Storage.Bodies;

/// <summary>
/// Stores objects that have no row. Each consists of its frames, its descriptor, and the descriptor's size in four
/// bytes. A hash of the name takes the place of the body's id, so an object opens only under its own name.
/// </summary>
internal sealed class SealedObjects(Bucket bucket, BodyKeys keys, ObjectCache files) : ISealedObjects
{
    public bool IsWritable => bucket.State.IsWritable && keys.CanSeal;

    private string Prefix => $"{bucket.Ownership.Store}/derived/";

    public Task PutAsync(string name, Stream content, CancellationToken cancellationToken) => RunAsync(
        isWrite: true,
        async () =>
        {
            var start = content.Position;
            await using var file = files.CreateUnnamedFile();
            var descriptor = await SealedBody.SealAsync(
                IdOf(name), content.Length - start,
                (offset, destination) =>
                {
                    content.Position = start + offset;
                    return content.ReadExactlyAsync(destination, cancellationToken);
                },
                keys, file).ConfigureAwait(false);
            var size = new byte[sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(size, descriptor.Length);
            await file.WriteAsync((byte[])[.. descriptor, .. size], cancellationToken).ConfigureAwait(false);
            await bucket.Objects.PutAsync(Prefix + name, file, cancellationToken).ConfigureAwait(false);
            return true;
        });

    public Task<bool> GetAsync(string name, Stream target, CancellationToken cancellationToken) => RunAsync(
        isWrite: false,
        async () =>
        {
            if (await bucket.Objects.SizeAsync(Prefix + name, cancellationToken).ConfigureAwait(false)
                is not (> sizeof(int) and var octets))
            {
                return false;
            }

            await using var file = files.CreateUnnamedFile();
            return await bucket.Objects.GetAsync(Prefix + name, 0, octets, file, cancellationToken)
                .ConfigureAwait(false) == octets && TryOpen(name, file, target);
        });

    public Task DeleteAsync(string name, CancellationToken cancellationToken) => RunAsync(
        isWrite: true,
        async () =>
        {
            await bucket.Objects.DeleteAsync(Prefix + name, cancellationToken).ConfigureAwait(false);
            return true;
        });

    public Task<IReadOnlyList<string>> ListAsync(string prefix, string? after, CancellationToken cancellationToken) =>
        RunAsync<IReadOnlyList<string>>(
            isWrite: false,
            async () =>
            [
                .. (await bucket.Objects.ListAsync(
                    Prefix + prefix, after is null ? null : Prefix + after, cancellationToken).ConfigureAwait(false))
                    .Select(found => found.Name[Prefix.Length..]),
            ]);

    private static long IdOf(string name) =>
        BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(name)));

    private bool TryOpen(string name, FileStream file, Stream target)
    {
        Span<byte> last = stackalloc byte[sizeof(int)];
        var end = file.Position = file.Length - last.Length;
        file.ReadExactly(last);
        var size = BinaryPrimitives.ReadInt32LittleEndian(last);
        if (size < 0 || size > Math.Min(end, 1 << 20))
        {
            return false;
        }

        var descriptor = new byte[size];
        file.Position = end - size;
        file.ReadExactly(descriptor);
        try
        {
            var body = SealedBody.Open(IdOf(name), descriptor, keys);
            target.Write(body.Inline);
            body.ReadFrames(file, target);
            return true;
        }
        catch (CryptographicException)
        {
            return false;
        }
    }

    private async Task<T> RunAsync<T>(bool isWrite, Func<Task<T>> work)
    {
        try
        {
            return isWrite && !IsWritable
                ? throw new StoreUnavailableException(bucket.State.Warning ?? "The object store is read-only.")
                : await work().ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is ObjectStoreException or IOException or UnauthorizedAccessException)
        {
            throw new StoreUnavailableException(failure.Message, failure);
        }
    }
}
