using System.Collections.Concurrent;
using MailCluster.Actors;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.ActorKit.Tests;

/// <summary>Tests how a shard starts, passivates and replaces its mailbox actors, on real threads.</summary>
public sealed class ShardActorTests : ActorKit
{
    private static readonly TimeSpan Long = TimeSpan.FromHours(1);

    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly SlowStore _store = new();
    private readonly ShardActors _shards;

    public ShardActorTests() => _shards = new ShardActors(Sys);

    [Fact]
    public async Task An_idle_mailbox_stops_and_the_next_request_restarts_it()
    {
        var region = NewRegion(new MailboxOptions { IdleTimeout = TimeSpan.FromMinutes(4) });
        Assert.Null(await region.SnapshotAsync(new(1), Long));
        Time.Advance(TimeSpan.FromMinutes(4));
        Assert.Null(await region.SnapshotAsync(new(2), Long));
        Assert.Equal(2, region.Count);
        Time.Advance(TimeSpan.FromMinutes(1));
        AwaitAssert(() => Assert.Equal(1, region.Count));
        Assert.Equal(1, Count("passivations"));
        Assert.Null(await region.SnapshotAsync(new(1), Long));
        Assert.Equal(2, region.Count);
        Assert.Equal([1, 2, 1], _store.Loads);
    }

    [Fact]
    public async Task Mailboxes_that_evict_each_other_lose_no_request()
    {
        var region = NewRegion(new MailboxOptions { AliveMax = ShardGroup.Count });
        MailboxId[] mailboxes = [.. InOneShard().Take(8)];
        var (answered, refused) = (0, 0);
        await Task.WhenAll(Enumerable.Range(0, 8).Select(caller => Task.Run(async () =>
        {
            for (var i = 0; i < 500; i++)
            {
                try
                {
                    Assert.Null(await region.SnapshotAsync(mailboxes[(caller + i) % mailboxes.Length], Long));
                    Interlocked.Increment(ref answered);
                }
                catch (AskFailedException failed)
                {
                    Assert.Equal(AskFailure.MailboxFull, failed.Why);
                    Interlocked.Increment(ref refused);
                }
            }
        })));
        Assert.Equal(8 * 500, answered + refused);
        Assert.InRange(answered, 500, 8 * 500);
        Assert.InRange(region.Count, 0, 2);
        Assert.True(Count("passivations") > 0);
    }

    [Fact]
    public async Task At_twice_the_limit_a_new_mailbox_is_refused_until_an_eviction_completes()
    {
        var region = NewRegion(new MailboxOptions { AliveMax = 1 });
        MailboxId[] mailboxes = [.. InOneShard().Take(3)];
        _store.Gate = new TaskCompletionSource();
        var loading = mailboxes[..2].Select(mailbox => region.SnapshotAsync(mailbox, Long).AsTask()).ToArray();

        // Entities start in parallel, so the third could otherwise take the place of one of these.
        AwaitCondition(() => _store.Loads.Count == 2, TimeSpan.FromMinutes(1));
        var failed = await Assert.ThrowsAsync<AskFailedException>(
            async () => await region.SnapshotAsync(mailboxes[2], Long));
        Assert.Equal(AskFailure.MailboxFull, failed.Why);
        _store.Gate.SetResult();
        Assert.Null(await loading[0]);
        Assert.Null(await loading[1]);
        await AwaitAssertAsync(async () => Assert.Null(await region.SnapshotAsync(mailboxes[2], Long)));
    }

    protected override void AfterAll()
    {
        base.AfterAll();
        _services.Dispose();
    }

    private static IEnumerable<MailboxId> InOneShard() => Enumerable.Range(1, int.MaxValue)
        .Select(number => new MailboxId(number)).Where(mailbox => ShardGroup.Of(ShardId.Of(mailbox)).Number == 7);

    private MailboxRegion NewRegion(MailboxOptions options) => new(
        _shards, _store, new NoCommitter(), options,
        new MailboxMetrics(_services.GetRequiredService<System.Diagnostics.Metrics.IMeterFactory>()),
        NullLoggerFactory.Instance);

    /// <summary>A store without mailboxes. Each load waits for the gate and then finds nothing.</summary>
    private sealed class SlowStore : IMailboxStore
    {
        public TaskCompletionSource? Gate { get; set; }

        public ConcurrentQueue<long> Loads { get; } = new();

        public async ValueTask<MailboxImage?> LoadAsync(MailboxId mailbox, CancellationToken cancellationToken)
        {
            Loads.Enqueue(mailbox.Value);
            await (Gate?.Task ?? Task.CompletedTask);
            return null;
        }

        public ValueTask<ImportStanding> FindImportAsync(
            MailboxId mailbox, string key, string? foreignUniqueId, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }

    private sealed class NoCommitter : ICommitter
    {
        public bool TryEnqueue(CommitUnit unit) => false;

        public void Completed(CommitUnit unit)
        {
        }
    }
}
