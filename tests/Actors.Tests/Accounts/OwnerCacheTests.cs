using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using Xunit;

namespace MailCluster.Actors.Tests.Accounts;

public sealed class OwnerCacheTests
{
    private readonly SetTime _time = new();
    private readonly HashSet<long> _stored = [];
    private readonly List<long[]> _queries = [];
    private readonly OwnerCache _cache;
    private Action? _duringQuery;

    public OwnerCacheTests() => _cache = new(() => new(_stored.Count > 0), Query, TimeSpan.FromMinutes(1), _time);

    [Fact]
    public async Task No_owner_is_looked_up_while_nobody_uses_the_feature()
    {
        Assert.True(_cache.MayContain(1));
        Assert.Empty(await _cache.FilterAsync([1, 2]));

        Assert.False(_cache.MayContain(3));
        Assert.Empty(_queries);
    }

    [Fact]
    public async Task Only_owners_that_are_not_cached_are_looked_up_and_all_in_one_query()
    {
        _stored.UnionWith([1, 3, 9]);

        Assert.Equal([1], await _cache.FilterAsync([1, 2]));
        Assert.Equal([1, 3], await _cache.FilterAsync([1, 2, 3, 4, 4]));

        Assert.Equal([[1, 2], [3, 4]], _queries);
    }

    [Fact]
    public async Task A_new_owner_is_found_after_its_notice_or_after_the_lifetime()
    {
        Assert.False(await _cache.ContainsAsync(1));
        _stored.Add(1);
        _cache.Invalidate(1);
        Assert.Equal([1], await _cache.FilterAsync([1, 2]));

        _stored.Add(2);
        _time.Seconds += 60;
        Assert.True(await _cache.ContainsAsync(2));
    }

    [Fact]
    public async Task An_answer_that_was_read_before_a_change_is_not_cached()
    {
        _stored.Add(1);
        _duringQuery = () =>
        {
            _stored.Add(2);
            _cache.Invalidate(2);
        };

        Assert.False(await _cache.ContainsAsync(2));
        Assert.True(await _cache.ContainsAsync(2));
    }

    private ValueTask<ImmutableArray<long>> Query(long[] owners)
    {
        _queries.Add(owners);
        ImmutableArray<long> found = [.. owners.Where(_stored.Contains)];
        _duringQuery?.Invoke();
        return new(found);
    }

    private sealed class SetTime : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
