using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Secrets;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ObjectStorage;

public sealed class SilentObjectStoreTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("mailcluster-objects-").FullName;
    private readonly QuietMeters _meters = new();

    public void Dispose()
    {
        _meters.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Each read runs on this thread until it has to wait, so the count includes all that it holds.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1 << 30)]
    public async Task Waiting_readers_hold_no_frame_each(long cacheSize)
    {
        const int Readers = 500;
        var (secrets, objects, piece) = (new SecretProtector(), new Silent(), new byte[BodyLayout.HeadOctetsMax]);
        secrets.Use(DataKey.Generate(), encrypts: true);
        var cache = new ObjectCache(Path.Combine(_directory, "cache"), cacheSize, new(_meters));
        var frames = new FrameReader(null!, new(secrets), objects, cacheSize == 0 ? null : cache);
        var body = frames.Open(
            1, await SealedBody.SealAsync(1, 1 << 20, FillAsync, new BodyKeys(secrets), Stream.Null));

        var before = GC.GetAllocatedBytesForCurrentThread();
        var reads = Enumerable.Range(0, Readers)
            .Select(_ => frames.ReadAsync(body, "a", 0, piece, CancellationToken.None).AsTask()).ToArray();
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        objects.GiveUp();

        await Assert.AllAsync(reads, read => Assert.ThrowsAsync<ObjectStoreException>(() => read));
        Assert.InRange(allocated / Readers, 0, SealedBody.FrameOctets / 2);

        static ValueTask FillAsync(long offset, Memory<byte> destination)
        {
            new Random((int)offset).NextBytes(destination.Span);
            return ValueTask.CompletedTask;
        }
    }

    private sealed class Silent : IObjectStore
    {
        private readonly TaskCompletionSource<long?> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void GiveUp() => _answer.SetException(new ObjectStoreException(ObjectFault.Unavailable, "No answer."));

        public Task<long?> GetAsync(
            string name, long offset, long octets, Stream target, CancellationToken cancellationToken) => _answer.Task;

        public Task PutAsync(string name, Stream content, CancellationToken cancellationToken) => _answer.Task;

        public Task<long?> SizeAsync(string name, CancellationToken cancellationToken) => _answer.Task;

        public Task DeleteAsync(string name, CancellationToken cancellationToken) => _answer.Task;

        public Task<IReadOnlyList<ListedObject>> ListAsync(
            string prefix, string? after, CancellationToken cancellationToken) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
