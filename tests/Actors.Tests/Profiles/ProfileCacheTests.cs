using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Actors.Tests.Profiles;

public sealed class ProfileCacheTests
{
    private const int EntryBytes = 1000;
    private const int Capacity = 160;

    private readonly SetTime _time = new();
    private readonly ProfileCache _cache;
    private readonly ProfileTable<long, long> _table;
    private readonly Dictionary<long, long> _stored = [];
    private Task _answer = Task.CompletedTask;
    private CacheShare _share;

    public ProfileCacheTests()
    {
        _cache = new(Capacity * EntryBytes, TimeSpan.FromMinutes(1), _time);
        _table = new(_cache, "test")
        {
            Read = async (key, _) =>
            {
                var value = _stored.GetValueOrDefault(key);
                await _answer;
                return value;
            },
            DependsOn = (key, _) => [Dependency.Of(new AccountId(key))],
            SizeOf = (_, _) => new(EntryBytes - ProfileEntry.Overhead, _share),
        };
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_read_is_kept_unless_its_own_object_changes_meanwhile()
    {
        var answer = HoldAnswers();
        Task[] reads = [_table.GetAsync(1, Token).AsTask(), _table.GetAsync(2, Token).AsTask()];
        Change(1);
        answer.SetResult();
        await Task.WhenAll(reads);

        Assert.False(_table.TryGet(1, out _));
        Assert.True(_table.TryGet(2, out _));
    }

    [Fact]
    public async Task Callers_share_a_read_only_until_a_change()
    {
        var answer = HoldAnswers();
        Task<long>[] before = [_table.GetSharedAsync(1, Token).AsTask(), _table.GetSharedAsync(1, Token).AsTask()];
        Change(1);
        var after = _table.GetSharedAsync(1, Token).AsTask();
        answer.SetResult();

        Assert.All(await Task.WhenAll(before), value => Assert.Equal(0, value));
        Assert.Equal(1, await after);
        Assert.Equal(2, _table.Reads);
    }

    [Fact]
    public async Task A_failed_shared_read_is_repeated()
    {
        _answer = Task.FromException(new StoreUnavailableException("down"));
        await Assert.ThrowsAsync<StoreUnavailableException>(() => _table.GetSharedAsync(1, Token).AsTask());
        _answer = Task.CompletedTask;
        Assert.Equal(0, await _table.GetSharedAsync(1, Token));
    }

    [Fact]
    public async Task Cancelling_one_caller_does_not_end_a_shared_read()
    {
        var answer = HoldAnswers();
        var cancelled = _table.GetSharedAsync(1, new(canceled: true)).AsTask();
        var other = _table.GetSharedAsync(1, Token).AsTask();
        answer.SetResult();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        Assert.Equal(0, await other);
    }

    [Fact]
    public void An_entry_expires_although_it_is_used()
    {
        Fill(1, 1);
        _time.Seconds = 59;
        Assert.True(_table.TryGet(1, out _));
        _time.Seconds = 60;
        Assert.False(_table.TryGet(1, out _));
    }

    [Fact]
    public void A_flood_of_notices_hides_no_change_and_spares_entries_in_use()
    {
        Fill(1, 2);
        Change(1);
        for (var other = 3; other < 3 * ChangeLog.GenerationMax; other++)
        {
            Change(other);
            Assert.True(_table.TryGet(2, out _));
        }

        Assert.False(_table.TryGet(1, out _));
    }

    [Theory]
    [InlineData("Missing", 150)]
    [InlineData("Scripts", 80)]
    public void Unknown_names_and_scripts_do_not_displace_the_profiles(string share, int kept)
    {
        Fill(1, kept);
        _share = Enum.Parse<CacheShare>(share);
        Fill(1000, 10 * Capacity);

        Assert.All(Enumerable.Range(1, kept), key => Assert.True(_table.TryGet(key, out _)));
        Assert.Equal(Capacity * EntryBytes, _cache.Bytes);
    }

    [Fact]
    public void No_order_of_reads_and_changes_leaves_a_stale_value_or_exceeds_the_size()
    {
        var random = new Random(87);
        List<(long Key, long Value, long Version)> reading = [];
        for (var step = 0; step < 100_000; step++)
        {
            long key = random.Next(1, 2 * Capacity);
            reading.Insert(random.Next(reading.Count + 1), (key, _stored.GetValueOrDefault(key), _table.Version));
            if (step % 5000 == 0)
            {
                _stored.Clear();
                _cache.Clear();
            }

            Change(random.Next(1, 10 * Capacity));
            if (reading.Count > 50)
            {
                _share = (CacheShare)random.Next(3);
                _table.Fill(reading[0].Key, reading[0].Value, reading[0].Version);
                reading.RemoveAt(0);
            }

            Assert.True(!_table.TryGet(key, out var value) || value == _stored.GetValueOrDefault(key), $"step {step}");
            Assert.InRange(_cache.Bytes, 0, Capacity * EntryBytes);
        }

        Assert.Equal(((IProfileTable)_table).List().Count * EntryBytes, _cache.Bytes);
        Assert.NotEqual(0, _cache.Evictions);
    }

    private TaskCompletionSource HoldAnswers()
    {
        var answer = new TaskCompletionSource();
        _answer = answer.Task;
        return answer;
    }

    private void Fill(int first, int count)
    {
        foreach (var key in Enumerable.Range(first, count))
        {
            _table.Fill(key, 0, _table.Version);
        }
    }

    private void Change(long key)
    {
        _stored[key] = _stored.GetValueOrDefault(key) + 1;
        _cache.Apply([new(NoticeKind.Account, key, "", Topics.None)]);
    }

    private sealed class SetTime : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
