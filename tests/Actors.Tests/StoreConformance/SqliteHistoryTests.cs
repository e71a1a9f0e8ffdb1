using System.Text.Json;
using MailCluster.Shared;
using MailCluster.Storage;
using MailCluster.Storage.Sqlite;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Tests what happens when a backup is copied back into the data directory (I4).</summary>
public sealed class SqliteHistoryTests : IDisposable
{
    private readonly SqliteEngine _engine = new();
    private readonly string _backup = Path.GetTempFileName();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string DatabasePath => Path.Combine(_engine.DataDirectory, "mailcluster.db");

    private string PositionPath => Path.Combine(_engine.DataDirectory, "store.position");

    public void Dispose()
    {
        _engine.Dispose();
        File.Delete(_backup);
    }

    [Fact]
    public async Task An_older_file_is_refused_until_accepted_and_then_no_id_is_reused()
    {
        var alice = await FirstDayAsync();
        File.Copy(DatabasePath, _backup, overwrite: true);
        var given = await SecondDayAsync(alice);
        File.Copy(_backup, DatabasePath, overwrite: true);

        var refused = await Assert.ThrowsAsync<StoreOpenException>(() => _engine.OpenAsync(TimeProvider.System));
        Assert.Contains("mailcluster store accept-restore", refused.Message, StringComparison.Ordinal);
        Assert.Contains(_engine.DataDirectory, refused.Message, StringComparison.Ordinal);
        Assert.Contains("lost commits", refused.Message, StringComparison.Ordinal);

        Assert.Equal(2, SqliteMailStore.AcceptRestore(_engine.DataDirectory, TimeProvider.System));

        await using var store = await _engine.OpenAsync(TimeProvider.System);
        var image = (await store.Mailboxes.LoadAsync(alice, Token))!;
        Assert.True(image.LastNumber.Value > given, $"{image.LastNumber.Value} <= {given}");
        Assert.True(image.Folders[0].UidValidity.Value > 1);
        Assert.Equal((long[])[MessageNumber.First], await store.NumbersAsync(alice));
        await store.DeliverAsync(
            alice, MessageNumber.After(image.LastNumber, TimeProvider.System.GetUtcNow()).Value, uid: 2,
            modSeq: image.ModSeq.Value + 1);
    }

    [Fact]
    public async Task Nodes_ahead_of_the_backup_are_admitted_once_the_restore_is_accepted()
    {
        var alice = await FirstDayAsync();
        File.Copy(DatabasePath, _backup, overwrite: true);
        await SecondDayAsync(alice);
        _ = SqliteMailStore.AcceptRestore(_engine.DataDirectory, TimeProvider.System);
        await (await _engine.OpenAsync(TimeProvider.System)).DisposeAsync();
        var memory = await File.ReadAllTextAsync(PositionPath, Token);
        File.Copy(_backup, DatabasePath, overwrite: true);

        var refused = await Assert.ThrowsAsync<StoreOpenException>(() => _engine.OpenAsync(TimeProvider.System));
        Assert.Contains("accept-restore", refused.Message, StringComparison.Ordinal);
        _ = SqliteMailStore.AcceptRestore(_engine.DataDirectory, TimeProvider.System);

        await (await _engine.OpenAsync(TimeProvider.System)).DisposeAsync();
        Assert.NotEqual(memory, await File.ReadAllTextAsync(PositionPath, Token));
        await File.WriteAllTextAsync(PositionPath, memory, Token);
        await (await _engine.OpenAsync(TimeProvider.System)).DisposeAsync();
    }

    [Fact]
    public async Task Each_restore_of_one_backup_gives_a_higher_uidvalidity()
    {
        var alice = await FirstDayAsync();
        var time = new VirtualTime();
        List<long> given = [time.GetUtcNow().ToUnixTimeSeconds()];
        Execute($"UPDATE folder SET uidvalidity = {given[0]}; UPDATE mailbox SET next_uidvalidity = {given[0] + 1};");
        File.Copy(DatabasePath, _backup, overwrite: true);

        for (var restore = 0; restore < 3; restore++)
        {
            File.Copy(_backup, DatabasePath, overwrite: true);
            time.Now += TimeSpan.FromSeconds(1);
            _ = SqliteMailStore.AcceptRestore(_engine.DataDirectory, time);
            await using var store = await _engine.OpenAsync(TimeProvider.System);
            given.Add((await store.Mailboxes.LoadAsync(alice, Token))!.Folders[0].UidValidity.Value);
        }

        Assert.Equal(given.Distinct().Order(), given);
    }

    [Fact]
    public async Task Restored_folders_get_distinct_uidvalidities_above_all_earlier_ones()
    {
        var alice = await FirstDayAsync();
        var time = new VirtualTime();
        Execute($"""
            UPDATE schema_version SET applied = {time.GetUtcNow().AddSeconds(-100).ToUnixTimeMilliseconds()};
            INSERT INTO folder (mailbox, id, name, uidvalidity) VALUES ({alice.Value}, 2, 'a', 2), ({alice.Value}, 3, 'b', 4000000000);
            UPDATE mailbox SET next_uidvalidity = 4000000001 WHERE id = {alice.Value};
            """);

        _ = SqliteMailStore.AcceptRestore(_engine.DataDirectory, time);

        await using var store = await _engine.OpenAsync(TimeProvider.System);
        var folders = (await store.Mailboxes.LoadAsync(alice, Token))!.Folders;
        Assert.Equal(
            [4000000101, 4000000102, 4000000103], folders.Select(folder => folder.UidValidity.Value).Order());
    }

    [Fact]
    public async Task A_crashed_store_is_never_behind_the_position_file()
    {
        var alice = await FirstDayAsync();
        await using (var running = await _engine.OpenAsync(TimeProvider.System))
        {
            await running.DeliverAsync(alice, MessageNumber.First + 1, uid: 2);
            await PostgresFenceTests.WaitAsync(() => Task.FromResult(Remembered() == Written()));
            _engine.Crash();
        }

        await using var store = await _engine.OpenAsync(TimeProvider.System);
        Assert.Equal(2, (await store.NumbersAsync(alice)).Length);

        long Remembered()
        {
            using var file = JsonDocument.Parse(File.ReadAllText(PositionPath));
            return file.RootElement.GetProperty("Position").GetInt64();
        }

        long Written()
        {
            using var other = Database.Open(DatabasePath, create: false, 64, TimeSpan.FromSeconds(10));
            return other.Scalar("SELECT token FROM commit_token");
        }
    }

    [Theory]
    [InlineData("{\"Histo")]
    [InlineData("{}")]
    [InlineData("null")]
    [InlineData("""{"History":"","Node":"","NodeId":1.5}""")]
    public async Task A_torn_position_file_is_ignored_and_a_running_node_blocks_a_restore(string memory)
    {
        await FirstDayAsync();
        await File.WriteAllTextAsync(PositionPath, memory, Token);
        await using var store = await _engine.OpenAsync(TimeProvider.System);

        Assert.Throws<DataDirectoryInUseException>(
            () => SqliteMailStore.AcceptRestore(_engine.DataDirectory, TimeProvider.System));
        Assert.Contains(
            "There is no store",
            Assert.Throws<StoreOpenException>(() => SqliteMailStore.AcceptRestore(
                Path.Combine(_engine.DataDirectory, "other"), TimeProvider.System)).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2L)]
    [InlineData(4_000_000_000L)]
    [InlineData(uint.MaxValue + 1L)]
    [Trait("Tier", "full")]
    public async Task Restores_within_one_second_repeat_no_id(long nextUidValidity)
    {
        var alice = await FirstDayAsync();
        var time = new VirtualTime();
        Execute($"""
            UPDATE mailbox SET next_uidvalidity = {nextUidValidity};
            UPDATE schema_version SET applied = {time.GetUtcNow().ToUnixTimeMilliseconds()};
            """);
        File.Copy(DatabasePath, _backup, overwrite: true);
        long[] before = [0, 0, 0, 0];

        for (var restore = 0; restore < 3; restore++)
        {
            File.Copy(_backup, DatabasePath, overwrite: true);
            _ = SqliteMailStore.AcceptRestore(_engine.DataDirectory, time);
            await using var store = await _engine.OpenAsync(TimeProvider.System);
            var image = (await store.Mailboxes.LoadAsync(alice, Token))!;
            long[] ids =
            [
                image.Folders[0].UidValidity.Value, image.LastNumber.Value, store.Bodies.NextId().Value,
                store.Spool.NextId().Value,
            ];
            Assert.All(ids.Zip(before), pair => Assert.True(pair.First > pair.Second));
            before = ids;
        }
    }

    private async Task<MailboxId> FirstDayAsync()
    {
        await using var store = await _engine.OpenAsync(TimeProvider.System);
        var alice = await store.AddUserAsync();
        await store.DeliverAsync(alice, MessageNumber.First, uid: 1);
        return alice;
    }

    /// <returns>The last message number assigned.</returns>
    private async Task<long> SecondDayAsync(MailboxId alice)
    {
        await using var store = await _engine.OpenAsync(TimeProvider.System);
        var number = MessageNumber.After(new(MessageNumber.First), TimeProvider.System.GetUtcNow()).Value;
        await store.DeliverAsync(alice, number, uid: 2);
        return number;
    }

    private void Execute(string sql)
    {
        using var database = Database.Open(DatabasePath, create: false, 64, TimeSpan.FromSeconds(10));
        database.Execute(sql);
    }
}
