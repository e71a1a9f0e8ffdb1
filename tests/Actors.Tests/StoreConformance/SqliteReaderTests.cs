using MailCluster.Storage;
using MailCluster.Storage.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

public sealed class SqliteReaderTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    public async Task A_read_does_not_wait_for_long_reads_while_a_reader_is_idle(int threads)
    {
        var stop = TestContext.Current.CancellationToken;
        using var meters = new QuietMeters();
        using var metrics = new StorageMetrics(meters);
        using var release = new ManualResetEventSlim();
        var options = new SqliteStoreOptions { DataDirectory = "unused", ReaderThreads = threads };
        using var readers = new Readers(Database.OpenInMemory, options, NullLogger.Instance, metrics);

        // The rounds find the readers in different states: asleep, on standby, or on the way back to the queue.
        for (var round = 0; round < 300; round++)
        {
            release.Reset();
            var longReads = Enumerable.Range(1, threads - 1)
                .Select(_ => readers.Ask(_ => release.Wait(Timeout.Infinite, stop), stop)).ToList();
            try
            {
                for (var read = 0; read <= round % 3; read++)
                {
                    Assert.Equal(1, await readers.Ask(static _ => 1, stop).WaitAsync(Patience, stop));
                }
            }
            finally
            {
                release.Set();
            }

            await Task.WhenAll(longReads);
        }
    }
}
