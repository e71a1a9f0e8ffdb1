using MailCluster.Actors.Cluster;
using MailCluster.Actors.Outbound;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Testing.Cluster;
using Xunit;

namespace MailCluster.Actors.Tests.Outbound;

/// <summary>A domain's shard moves, or its node stops, while a server takes two minutes to answer.</summary>
public sealed class OutboundHandoffTests : IDisposable
{
    private static readonly ShardId Shard = new(0, QueueKey.ShardOf("a.test"));

    private readonly ScriptedHomes _owners = new(LoneHomes.Instance.Self) { Preset = LoneHomes.Instance.Find(Shard) };
    private readonly OutboundRun _run;

    public OutboundHandoffTests()
    {
        _run = new(owners: _owners);
        _run.Hosts.Time = TimeSpan.FromMinutes(2);
        _run.Scheduler.Run(() => _run.SendAsync("bob@a.test", "carol@a.test"));
        Pass(1);
    }

    public void Dispose() => _run.Dispose();

    [Fact]
    public void A_message_awaiting_its_250_during_a_drain_stays_with_the_old_owner()
    {
        Leave();
        _run.Owners = LoneHomes.Instance;
        _run.StartAnother();

        Pass(20 * 60);

        Assert.Equal((1, 1), (_run.Hosts.Transfers.Count, _run.Hosts.Taken("bob@a.test")));
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Fact]
    public void The_new_owner_sends_a_reserved_message_30_seconds_after_the_old_one_has_died()
    {
        Leave();
        _run.Store.Crash(durable: 0);
        _run.Owners = LoneHomes.Instance;
        _run.Start();

        Pass(29);
        Assert.Single(_run.Hosts.Transfers);
        Pass(2 + 120);

        Assert.Equal((2, 1), (_run.Hosts.Transfers.Count, _run.Hosts.Taken("bob@a.test")));
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Theory]
    [InlineData(RecipientFate.Deferred)]
    [InlineData(RecipientFate.Refused)]
    public void A_recipient_who_is_not_accepted_after_the_handoff_is_due_at_once(RecipientFate fate)
    {
        _run.Hosts.Judge = address => address == "bob@a.test" ? new(fate, new(451, "4.7.1", "No")) : null;
        List<QueueKey> announced = [];
        _run.Tells.Here = (queue, _) => announced.Add(queue);
        Leave();

        Pass(121);

        var row = Assert.Single(_run.Store.Spool.Rows).Value;
        Assert.Equal(("bob@a.test", null), (row.Envelope.Recipient, row.LastError));
        Assert.True(row.NextAttempt <= _run.Scheduler.Time.GetUtcNow());
        Assert.Equal([row.Remote!.Queue], announced);
    }

    [Fact]
    public void A_reservation_is_short_and_is_renewed_while_the_transfer_runs()
    {
        Leave();

        for (var second = 0; second < 110; second++)
        {
            Pass(1);
            var left = _run.Store.Spool.Rows.Values.First().NextAttempt - _run.Scheduler.Time.GetUtcNow();
            Assert.InRange(left!.Value.TotalSeconds, 15, 30);
        }
    }

    [Fact]
    public void A_retry_that_becomes_due_while_the_lease_is_late_is_made_soon_after_its_renewal()
    {
        _run.Hosts.Judge = static _ => new(RecipientFate.Deferred, new(451, "4.7.1", "Later"));
        Pass(200);
        _owners.HasLease = false;
        Pass((_run.Store.Spool.Rows.Values.First().NextAttempt!.Value - _run.Scheduler.Time.GetUtcNow()).TotalSeconds);
        Pass(1);
        _owners.HasLease = true;

        Pass(10);

        Assert.Equal(2, _run.Hosts.Transfers.Count);
    }

    [Fact]
    public void A_handoff_does_not_overwrite_a_deferral_that_is_being_committed()
    {
        _run.Hosts.Judge = static _ => new(RecipientFate.Deferred, new(451, "4.7.1", "Later"));
        _run.Store.CommitTime = TimeSpan.FromSeconds(4);
        Pass(121);

        Leave();
        Pass(20);

        Assert.Equal([1, 1], _run.Store.Spool.Rows.Values.Select(static row => row.Attempts));
    }

    [Fact]
    public void A_node_that_loses_and_regains_a_shard_does_not_repeat_its_running_transfer()
    {
        _owners.HasLease = false;
        _run.Queue.ShardsReleased();
        Pass(1);
        _owners.HasLease = true;
        _run.Queue.ShardsAcquired();

        Pass(600);

        Assert.Single(_run.Hosts.Transfers);
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Fact]
    public void A_node_that_stops_starts_no_transfer_and_waits_until_a_250_is_recorded()
    {
        _run.Store.CommitTime = TimeSpan.FromSeconds(1);
        var stopped = _run.Queue.StopAsync();
        _run.Scheduler.Run(() => _run.SendAsync("dave@b.test"));

        var left = _run.Scheduler.Run(async () =>
        {
            await stopped;
            return _run.Store.Spool.Rows.Values.Select(static row => row.Envelope.Recipient).ToList();
        });

        Assert.Equal(["dave@b.test"], left);
        Assert.Single(_run.Hosts.Transfers);
    }

    /// <summary>As in a cluster, the shard is already moving when the queue is notified.</summary>
    private void Leave() => _run.Scheduler.Run(async () =>
    {
        _owners.Set(Shard, new(HomeKind.Moving, 0, default));
        await _run.Queue.LeaveAsync([Shard.Number]);
        return true;
    });

    private void Pass(double seconds) => _run.Scheduler.Advance(TimeSpan.FromSeconds(seconds));
}
