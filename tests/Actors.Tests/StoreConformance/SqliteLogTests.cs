using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Sqlite;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Tests the write-ahead log: which library writes it, and how it is checkpointed and truncated.</summary>
public sealed class SqliteLogTests : IDisposable
{
    private const long LogOctetsMax = 1024 * 1024;

    private readonly SqliteEngine _engine = new()
    {
        // The busy timeout is longer than any test, so a wait for another connection shows up as a hang.
        Configure = options => options with
        {
            CheckpointFromOctets = 256 * 1024,
            WalOctetsMax = LogOctetsMax,
            BusyPatience = TimeSpan.FromHours(1),
        },
    };

    private string DatabasePath => Path.Combine(_engine.DataDirectory, "mailcluster.db");

    private long LogOctets => new FileInfo(DatabasePath + "-wal").Length;

    public void Dispose() => _engine.Dispose();

    [Fact]
    public async Task The_SQLite_library_lacks_the_WAL_reset_bug()
    {
        await using var store = await _engine.OpenAsync(TimeProvider.System);
        using var database = Database.Open(DatabasePath, create: false, 64, TimeSpan.FromSeconds(10));

        var version = Version.Parse(database.ScalarText("SELECT sqlite_version()"));

        Assert.True(version >= new Version(3, 51, 3), $"SQLite {version}");
    }

    [Fact]
    public async Task Deleted_data_is_not_readable_in_the_file()
    {
        const string Secret = "the secret of a message that nobody has any more";
        var time = new MovedTime();
        await using (var store = await _engine.OpenSqliteAsync(time))
        {
            var alice = await store.AddUserAsync();
            await store.DeliverAsync(alice, 1, Secret);
            await store.DeliverAsync(alice, 2, "stays");
            Assert.Equal(CommitOutcome.Committed, await store.CommitAsync(StoreSteps.Removal(alice, 3, 1)));
            time.Move(TimeSpan.FromDays(2));
            Assert.Equal(1, await store.Sweeper.SweepAsync(TestContext.Current.CancellationToken));
        }

        var file = await File.ReadAllBytesAsync(DatabasePath, TestContext.Current.CancellationToken);
        Assert.True(file.AsSpan().IndexOf("stays"u8) > 0);
        Assert.Equal(-1, file.AsSpan().IndexOf(Encoding.ASCII.GetBytes(Secret)));
    }

    [Theory]
    [InlineData(3_053_004, true)]
    [InlineData(3_051_003, true)]
    [InlineData(3_051_002, false)]
    [InlineData(3_051_000, false)]
    [InlineData(3_050_007, true)]
    [InlineData(3_050_006, false)]
    [InlineData(3_045_001, false)]
    [InlineData(3_044_006, true)]
    [InlineData(3_044_005, false)]
    [InlineData(3_040_001, false)]
    public void Only_versions_that_reset_the_log_safely_are_accepted(int version, bool isSafe) =>
        Assert.Equal(isSafe, SqliteLibrary.ResetsLogSafely(version));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_long_read_blocks_no_mail_and_the_WAL_is_truncated_afterwards(bool keepsUp)
    {
        await using var store = await _engine.OpenAsync(TimeProvider.System);
        var body = store.Bodies.NextId();
        var sequence = 0;
        using (var reader = Database.Open(DatabasePath, create: false, 64, TimeSpan.FromSeconds(10)))
        {
            Look(reader);
            while (LogOctets < 4 * LogOctetsMax)
            {
                await StageAsync();
            }

            // Write several times the checkpoint threshold.
            for (var more = 0; more < 20; more++)
            {
                await StageAsync();
                if (keepsUp)
                {
                    reader.Execute("COMMIT");
                    Look(reader);
                }
            }
        }

        while (LogOctets > 2 * LogOctetsMax)
        {
            await StageAsync();
        }

        static void Look(Database reader)
        {
            reader.Execute("BEGIN");
            _ = reader.Scalar("SELECT count(*) FROM mailbox");
        }

        async Task StageAsync() => Assert.Equal(
            CommitOutcome.Committed,
            await store.CommitAsync(
                new StoreOperation.StageChunk(body, ++sequence, new byte[BodyLayout.ChunkOctets]))
                .WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken));
    }
}
