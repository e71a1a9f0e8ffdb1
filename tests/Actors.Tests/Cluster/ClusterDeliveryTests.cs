using MailCluster.Actors.Cluster;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.Delivery;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using Xunit;
using static MailCluster.Actors.Tests.Cluster.MailClusterRun;

namespace MailCluster.Actors.Tests.Cluster;

public sealed class ClusterDeliveryTests
{
    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(100);

    [Fact]
    public void A_message_for_locally_owned_mailboxes_uses_neither_spool_nor_links()
    {
        var run = new MailClusterRun();
        run.Own(Bob, run.One);
        run.Scheduler.Run(async () =>
        {
            Assert.Equal(AcceptVerdict.Committed, await run.One.DeliverAsync(Alice, Bob));
            Assert.Single(run.Database.Ended);
            Assert.Equal(0, run.Network.Arrived[0]);
        });
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-18")]
    public void A_message_for_another_node_is_delivered_before_a_prompt_250()
    {
        var run = new MailClusterRun();
        run.Scheduler.Run(async () =>
        {
            var before = run.Scheduler.Time.Now;
            Assert.Equal(AcceptVerdict.Committed, await run.Two.DeliverAsync(Alice));
            Assert.Single(run.Database.Rows(Alice));
            Assert.Empty(run.Database.Spool.Rows);
            Assert.InRange(run.Scheduler.Time.Now - before, TimeSpan.Zero, Moment);
        });
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-18")]
    public void A_spooled_message_for_another_node_is_delivered_before_the_250()
    {
        var run = new MailClusterRun(isForwarding: false);
        run.Scheduler.Run(async () =>
        {
            var before = run.Scheduler.Time.Now;
            Assert.Equal(AcceptVerdict.Committed, await run.Two.DeliverAsync(Alice));
            Assert.Single(run.Database.Rows(Alice));
            Assert.Empty(run.Database.Spool.Rows);
            Assert.Contains(run.Database.Ended, IsSpooling);
            Assert.InRange(run.Scheduler.Time.Now - before, TimeSpan.Zero, Moment);
        });
    }

    [Fact]
    public void A_message_whose_mailboxes_share_one_remote_owner_is_committed_once_by_that_owner()
    {
        var run = new MailClusterRun();
        run.Own(Bob, run.One);
        run.Scheduler.Run(async () =>
        {
            Assert.Equal(AcceptVerdict.Committed, await run.Two.DeliverAsync(Alice, Bob));
            Assert.Single(run.Database.Ended);
            Assert.DoesNotContain(run.Database.Ended, IsSpooling);
            Assert.Single(run.Database.Rows(Alice));
            Assert.Single(run.Database.Rows(Bob));
        });
    }

    [Theory]
    [InlineData(1500)]
    [InlineData(5000)]
    public void A_lost_reply_causes_neither_a_duplicate_nor_a_451(int latency)
    {
        // At 1.5 s, the owner commits before or after the acceptor gives up. At 5 s, the spool commits first.
        var run = new MailClusterRun();
        run.Network.Latency = TimeSpan.FromMilliseconds(latency);
        run.Database.SlowLoads[Alice] = TimeSpan.FromMilliseconds(1500);
        run.Scheduler.Run(async () =>
        {
            Assert.Equal(AcceptVerdict.Committed, await run.Two.DeliverAsync(Alice));
            await run.WaitAsync(TimeSpan.FromMinutes(1));
            Assert.Single(run.Database.Rows(Alice));
            Assert.Empty(run.Database.Spool.Rows);
            Assert.Equal(["body committed before"], run.Database.Refusals);
        });
    }

    [Fact]
    public void A_store_outage_delays_the_reply_while_the_owner_may_still_commit()
    {
        var run = new MailClusterRun();
        run.Network.Latency = TimeSpan.FromSeconds(5);
        run.Scheduler.Run(async () =>
        {
            var verdict = run.Two.DeliverAsync(Alice);
            run.Database.IsUnreadable = true;
            run.Two.Lane.IsCutOff = true;
            run.Database.IsHeld = true;
            await run.WaitAsync(TimeSpan.FromMinutes(2));
            Assert.False(verdict.IsCompleted);

            // Reads recover first. A body that is still missing does not prove that it will not be written.
            run.Database.IsUnreadable = false;
            await run.WaitAsync(TimeSpan.FromSeconds(2));
            Assert.False(verdict.IsCompleted);
            run.Database.Resume();
            Assert.Equal(AcceptVerdict.Committed, await verdict);
            Assert.Single(run.Database.Rows(Alice));
        });
    }

    [Fact]
    public void Killing_the_owner_neither_loses_nor_duplicates_a_forwarded_message()
    {
        var ends = new List<(int Rows, bool IsSpooled)>();
        foreach (var (wait, durable) in new[] { (0, 0), (2, 0), (2, 1), (4, 0), (4, 1), (30, 0) })
        {
            var run = new MailClusterRun();
            run.Scheduler.Run(async () =>
            {
                await run.One.DeliverAsync(Alice);
                var body = run.Database.NextId();
                var verdict = run.Two.DeliverAsync(body, Alice);
                await run.WaitAsync(TimeSpan.FromMilliseconds(wait));
                var dead = run.One;
                run.Kill(dead, durable);
                await run.WaitAsync(TimeSpan.FromSeconds(3));
                run.Claim(dead, run.Nodes[^1]);
                Assert.Equal(AcceptVerdict.Committed, await verdict);
                await run.WaitAsync(TimeSpan.FromMinutes(1));
                Assert.Equal([Alice], run.Database.Committed(body));
                Assert.Empty(run.Database.Spool.Rows);
                ends.Add((run.Database.Rows(Alice).Count, run.Database.Ended.Exists(IsSpooling)));
            });
        }

        Assert.Contains((2, true), ends);
        Assert.Contains((2, false), ends);
    }

    [Fact]
    public void The_owner_reports_removed_and_slow_recipients()
    {
        var run = new MailClusterRun();
        run.Own(Bob, run.One);
        run.Scheduler.Run(async () =>
        {
            run.Database.Remove(Bob);
            Assert.Equal(AcceptVerdict.Committed, await run.Two.DeliverAsync(Alice, Bob));
            Assert.Single(run.Database.Rows(Alice));
            Assert.DoesNotContain(run.Database.Ended, IsSpooling);
            Assert.Equal(AcceptVerdict.Unavailable, await run.Three.DeliverAsync(Bob));

            run.Database.SlowLoads[Carol] = TimeSpan.FromSeconds(4);
            var before = run.Scheduler.Time.Now;
            Assert.Equal(AcceptVerdict.Committed, await run.Two.DeliverAsync(Carol));
            Assert.InRange(
                run.Scheduler.Time.Now - before, TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(6));
            Assert.Single(run.Database.Rows(Carol));
            Assert.Contains(run.Database.Ended, IsSpooling);
        });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_removed_recipient_is_bounced_although_the_other_one_needs_the_spool(bool isForwarded)
    {
        var run = new MailClusterRun();
        run.Own(Bob, run.One);
        run.Scheduler.Run(async () =>
        {
            run.Database.Remove(Bob);
            run.Database.Breaking.Add(Alice);
            var envelope = Envelopes.To(Alice, Bob);
            envelope = envelope with
            {
                Recipients = [.. envelope.Recipients.Select(to => to with { Notify = NotifyOn.Failure })],
            };
            var message = new AcceptedMessage(run.Database.NextId(), new byte[100], 100, 0, 103, envelope);
            var acceptor = isForwarded ? run.Two.Acceptor : run.One.Acceptor;

            var verdict = await acceptor.AcceptAsync(message, TimeSpan.FromSeconds(30), CancellationToken.None);

            Assert.Equal(AcceptVerdict.Committed, verdict);
            Assert.Single(run.Database.Spool.Rows.Values, row => row.Mailbox == Alice);
            Assert.Single(run.Database.Spool.Rows.Values, row => row.Envelope.Recipient == "sender@elsewhere.test");
        });
    }

    [Fact]
    public void A_removed_recipient_is_bounced_although_the_owners_reply_is_lost()
    {
        var run = new MailClusterRun();
        run.Own(Bob, run.One);
        run.Scheduler.Run(async () =>
        {
            run.Database.Remove(Bob);
            var envelope = Envelopes.To(Alice, Bob);
            envelope = envelope with
            {
                Recipients = [.. envelope.Recipients.Select(to => to with { Notify = NotifyOn.Failure })],
            };
            var message = new AcceptedMessage(run.Database.NextId(), new byte[100], 100, 0, 103, envelope);
            run.Database.CommitTime = 2 * Moment;

            var verdict = run.Two.Acceptor.AcceptAsync(message, TimeSpan.FromSeconds(30), CancellationToken.None);
            await run.WaitAsync(Moment);
            run.Network.Partition(run.One.Self.Id, run.Two.Self.Id);

            Assert.Equal(AcceptVerdict.Committed, await verdict);
            Assert.Equal(["body committed before"], run.Database.Refusals);
            Assert.Single(run.Database.Rows(Alice));
            Assert.Single(run.Database.Spool.Rows.Values, row => row.Envelope.Recipient == "sender@elsewhere.test");
        });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Message_traits_survive_forwarding_and_spooling(bool isForwarding)
    {
        var run = new MailClusterRun(isForwarding: isForwarding);
        run.Scheduler.Run(async () =>
        {
            const MessageTraits Traits = MessageTraits.Binary | MessageTraits.Utf8Header;
            var message = new AcceptedMessage(
                run.Database.NextId(), new byte[9], 9, 0, 9, Envelopes.To(Alice), Traits);
            await run.Two.Acceptor.AcceptAsync(message, TimeSpan.FromSeconds(30), CancellationToken.None);
            var row = run.Database.Ended.SelectMany(unit => unit.Operations).OfType<StoreOperation.InsertMessage>();
            Assert.Equal(Traits, Assert.Single(row).Traits);
        });
    }

    [Fact]
    public void A_message_that_does_not_fit_into_a_frame_goes_through_the_spool()
    {
        var run = new MailClusterRun();
        run.Scheduler.Run(async () =>
        {
            foreach (var (octets, isSpooled) in new[] { (60 * 1024, false), ((60 * 1024) + 1, true) })
            {
                run.Database.Ended.Clear();
                var message = new AcceptedMessage(
                    run.Database.NextId(), new byte[octets], octets, 0, (uint)octets, Envelopes.To(Alice));
                Assert.Equal(
                    AcceptVerdict.Committed,
                    await run.Two.Acceptor.AcceptAsync(message, TimeSpan.FromSeconds(30), CancellationToken.None));
                Assert.Equal(isSpooled, run.Database.Ended.Exists(IsSpooling));
            }

            Assert.Equal(2, run.Database.Rows(Alice).Count);
        });
    }

    [Fact]
    public void Recipients_on_several_nodes_get_one_copy_each()
    {
        var run = new MailClusterRun();
        run.Scheduler.Run(async () =>
        {
            var before = run.Scheduler.Time.Now;
            Assert.Equal(AcceptVerdict.Committed, await run.Two.DeliverAsync(Alice, Bob, Carol));
            Assert.InRange(run.Scheduler.Time.Now - before, TimeSpan.Zero, Moment);
            Assert.All(new[] { Alice, Bob, Carol }, mailbox => Assert.Single(run.Database.Rows(mailbox)));
            Assert.Single(run.Database.Ended, unit => unit.Operations.OfType<StoreOperation.InsertSpool>().Any());
            Assert.Empty(run.Database.Refusals);
        });
    }

    [Fact]
    public void An_unreachable_owner_is_not_awaited_and_finds_the_row_by_its_sweep()
    {
        var run = new MailClusterRun();
        run.Network.Partition(run.One.Self.Id, run.Two.Self.Id);
        run.Scheduler.Run(async () =>
        {
            await run.WaitAsync(TimeSpan.FromSeconds(5));
            var before = run.Scheduler.Time.Now;
            Assert.Equal(AcceptVerdict.Committed, await run.Two.DeliverAsync(Alice));
            Assert.InRange(run.Scheduler.Time.Now - before, TimeSpan.Zero, Moment);
            Assert.Empty(run.Database.Rows(Alice));
            await run.WaitAsync(TimeSpan.FromSeconds(6));
            Assert.Single(run.Database.Rows(Alice));
        });
    }

    [Theory]
    [InlineData(50)]
    [InlineData(175)]
    public void A_lost_notification_or_report_delays_the_250_by_about_a_second(int cutAfterMilliseconds)
    {
        var run = new MailClusterRun(isForwarding: false);
        run.Network.Latency = TimeSpan.FromMilliseconds(100);
        run.Scheduler.Run(async () =>
        {
            var before = run.Scheduler.Time.Now;
            var verdict = run.Two.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromMilliseconds(cutAfterMilliseconds));
            run.Network.Cut(run.One.Self.Id, run.Two.Self.Id);

            Assert.Equal(AcceptVerdict.Committed, await verdict);
            Assert.InRange(run.Scheduler.Time.Now - before, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2));
            Assert.Single(run.Database.Rows(Alice));
        });
    }

    [Fact]
    public void An_owner_that_delivered_before_the_notification_still_reports_the_delivery()
    {
        var run = new MailClusterRun(isForwarding: false);
        run.Network.Latency = TimeSpan.FromSeconds(8);
        run.Scheduler.Run(async () =>
        {
            var before = run.Scheduler.Time.Now;
            Assert.Equal(AcceptVerdict.Committed, await run.Two.DeliverAsync(Alice));
            Assert.InRange(
                run.Scheduler.Time.Now - before, TimeSpan.FromSeconds(16), TimeSpan.FromSeconds(17));
        });
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-18")]
    public void An_owner_notified_before_it_acquired_the_mailbox_reports_the_delivery()
    {
        var run = new MailClusterRun(isForwarding: false);
        var shard = ShardId.Of(Alice);
        run.Scheduler.Run(async () =>
        {
            // The table already names this node as the owner, but it has not opened the shard yet.
            run.One.Homes.Moving(Alice, 1);
            var verdict = run.Two.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromMilliseconds(200));
            Assert.False(verdict.IsCompleted);

            var before = run.Scheduler.Time.Now;
            run.One.Homes.Here(Alice, 1);
            run.One.Residents.Arrived([new(shard, 1)]);
            Assert.Equal(AcceptVerdict.Committed, await verdict);
            Assert.InRange(run.Scheduler.Time.Now - before, TimeSpan.Zero, Moment);
            Assert.Single(run.Database.Rows(Alice));
        });
    }

    [Fact]
    public void Killing_the_owner_between_commit_and_delivery_loses_and_duplicates_nothing()
    {
        for (var durable = 0; durable < 2; durable++)
        {
            var run = new MailClusterRun(isForwarding: false);
            run.Scheduler.Run(async () =>
            {
                var verdict = run.Two.DeliverAsync(Alice);
                while (run.Database.Spool.Rows.Count == 0)
                {
                    await run.WaitAsync(TimeSpan.FromMilliseconds(1));
                }

                // The owner has been notified, and may or may not have queued the unit.
                await run.WaitAsync(TimeSpan.FromMilliseconds(4));
                var dead = run.One;
                run.Kill(dead, durable);
                await run.WaitAsync(TimeSpan.FromSeconds(3));
                Assert.False(verdict.IsCompleted);
                run.Claim(dead, run.Nodes[^1]);
                Assert.Equal(AcceptVerdict.Committed, await verdict);
                await run.WaitAsync(TimeSpan.FromMinutes(1));
                Assert.Single(run.Database.Rows(Alice));
                Assert.Empty(run.Database.Spool.Rows);
            });
        }
    }

    [Fact]
    public void The_node_that_accepted_may_die_after_the_commit()
    {
        var run = new MailClusterRun(isForwarding: false);
        run.Network.Partition(run.One.Self.Id, run.Two.Self.Id);
        run.Scheduler.Run(async () =>
        {
            await run.WaitAsync(TimeSpan.FromSeconds(5));
            _ = run.Two.DeliverAsync(Alice, Carol);
            while (run.Database.Spool.Rows.Count == 0)
            {
                await run.WaitAsync(TimeSpan.FromMilliseconds(1));
            }

            run.Kill(run.Two);
            await run.WaitAsync(TimeSpan.FromSeconds(6));
            Assert.Single(run.Database.Rows(Alice));
            Assert.Single(run.Database.Rows(Carol));
        });
    }

    [Fact]
    public void An_owner_that_is_unaware_of_its_replacement_writes_nothing()
    {
        var run = new MailClusterRun();
        run.Scheduler.Run(async () =>
        {
            Assert.Equal(AcceptVerdict.Committed, await run.One.DeliverAsync(Alice));
            var stale = run.One.Homes;
            run.Own(Alice, run.Three);
            var shard = MailCluster.Shared.Cluster.ShardId.Of(Alice);

            // The old owner missed the change, as a paused node would, so its table is stale.
            stale.Set(shard, new(HomeKind.Here, 1, run.One.Self));
            var numbers = run.Database.Rows(Alice).Select(row => new MessageNumber(row.Number)).ToArray();
            Assert.False(await run.One.DeleteAsync(Alice, numbers[0]));
            Assert.Equal(AcceptVerdict.Unavailable, await run.One.DeliverAsync(Alice));
            Assert.Equal(2, run.Database.FencedOff);
            Assert.Single(run.Database.Rows(Alice));
        });
    }

    [Fact]
    public void An_owner_without_a_valid_lease_serves_no_reads()
    {
        var run = new MailClusterRun();
        run.Scheduler.Run(async () =>
        {
            await run.One.DeliverAsync(Alice);
            run.One.Homes.HasLease = false;
            var failure = await Assert.ThrowsAsync<AskFailedException>(() => run.One.OpenAsync(Alice));
            Assert.Equal(AskFailure.NotHere, failure.Why);
            var opening = run.Two.OpenAsync(Alice);
            await run.WaitAsync(TimeSpan.FromSeconds(2));
            Assert.False(opening.IsCompleted);

            // No other node claimed the shard, so the loaded state is still valid.
            var loads = run.Database.Loads;
            run.One.Homes.HasLease = true;
            Assert.Single((await opening)!.Messages);
            Assert.Equal(loads, run.Database.Loads);
        });
    }

    [Fact]
    public void A_node_without_a_lease_answers_451_unless_the_commit_succeeds()
    {
        var run = new MailClusterRun();
        run.Scheduler.Run(async () =>
        {
            run.One.Homes.HasLease = false;
            run.One.Lane.IsCutOff = true;
            Assert.Equal(AcceptVerdict.Unavailable, await run.One.DeliverAsync(Alice));
            run.One.Lane.IsCutOff = false;
            var verdict = run.One.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromSeconds(1));
            run.One.Homes.HasLease = true;
            Assert.Equal(AcceptVerdict.Committed, await verdict);
            Assert.Single(run.Database.Rows(Alice));
        });
    }

    [Fact]
    public void A_delivery_waiting_for_a_second_mailbox_does_not_block_a_shard_move()
    {
        var run = new MailClusterRun();
        run.Own(Bob, run.One);
        run.Scheduler.Run(async () =>
        {
            await run.One.DeliverAsync(Alice, Bob);
            run.Database.Breaking.Add(Bob);
            var verdict = run.One.DeliverAsync(Alice, Bob);
            var before = run.Scheduler.Time.Now;
            await run.MoveAsync(Alice, run.Three);
            Assert.InRange(run.Scheduler.Time.Now - before, TimeSpan.Zero, TimeSpan.FromMilliseconds(500));
            run.Database.Breaking.Clear();
            Assert.Equal(AcceptVerdict.Committed, await verdict);
            await run.WaitAsync(TimeSpan.FromMinutes(1));
            Assert.Equal(2, run.Database.Rows(Alice).Count);
            Assert.Equal(2, run.Database.Rows(Bob).Count);
        });
    }

    private static bool IsSpooling(CommitUnit unit) => unit.Operations.OfType<StoreOperation.InsertSpool>().Any();
}
