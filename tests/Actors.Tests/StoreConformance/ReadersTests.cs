using MailCluster.Actors.Storage;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Tests downloads that continue on a reader thread of the embedded store.</summary>
public sealed class ReadersTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly SqliteEngine _engine = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _engine.Dispose();

    [Fact]
    public async Task Other_reads_proceed_while_a_download_occupies_a_reader_thread()
    {
        await using var store = await _engine.OpenAsync(TimeProvider.System);

        var isAnswered = await OnReaderAsync(store, () => Task.FromResult(
            Task.Run(() => store.Bodies.ExistsAsync(new(1), Token).AsTask()).Wait(Timeout)));

        Assert.True(isAnswered);
    }

    [Fact]
    public async Task The_store_can_be_closed_from_a_download()
    {
        var store = await _engine.OpenAsync(TimeProvider.System);

        await OnReaderAsync(store, async () =>
        {
            await store.DisposeAsync().ConfigureAwait(false);
            return true;
        }).WaitAsync(Timeout, Token);

        await Assert.ThrowsAsync<StoreUnavailableException>(() => store.Bodies.ExistsAsync(new(1), Token).AsTask());
    }

    /// <summary>
    /// Repeats a read until one continues on the reader thread, because a read may finish before it is awaited.
    /// </summary>
    private static async Task<bool> OnReaderAsync(IMailStore store, Func<Task<bool>> then)
    {
        var alice = await store.AddUserAsync();
        BodyBeginning[] wanted =
            [new((await store.DeliverAsync(alice, 1)).Body, 5), new((await store.DeliverAsync(alice, 2)).Body, 5)];
        for (var read = 0; read < 100_000; read++)
        {
            Assert.Equal(2, await store.Bodies.ReadToSendAsync(wanted, new byte[10], Token).ConfigureAwait(false));
            if (Thread.CurrentThread.Name?.StartsWith("store-reader", StringComparison.Ordinal) == true)
            {
                return await then().ConfigureAwait(false);
            }
        }

        throw new InvalidOperationException("No read continued on the reader's thread.");
    }
}
