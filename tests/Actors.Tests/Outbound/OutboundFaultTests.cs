using System.Diagnostics.Metrics;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Actors.Tests.Outbound;

/// <summary>Tests the outbound queue when domains are busy, components fail, or an operator intervenes.</summary>
public sealed class OutboundFaultTests : IDisposable
{
    private static readonly RecipientEnd NotNow = new(RecipientFate.Deferred, new RemoteReply(451, "4.7.1", "Later"));

    private OutboundRun _run = new();

    public void Dispose() => _run.Dispose();

    [Fact]
    public void A_transfer_gives_its_slot_back_when_its_shard_has_moved_away()
    {
        Use(new() { TransfersMax = 1 });
        _run.Hosts.Time = TimeSpan.FromSeconds(2);
        Send("bob@a.test");
        Pass(1);
        _run.Scheduler.Run(async () =>
        {
            await _run.Queue.LeaveAsync([QueueKey.ShardOf("a.test")]);
            return true;
        });
        _run.Queue.ShardsAcquired();
        Send("carol@b.test");

        Pass(10);

        Assert.Equal(1, _run.Hosts.Taken("carol@b.test"));
    }

    [Fact]
    public void A_domain_that_waits_for_a_slot_pauses_for_five_seconds_after_a_failed_read()
    {
        Use(new() { TransfersMax = 1 });
        Pass(7);
        Send("dave@b.test");
        Pass(0.55);
        _run.Hosts.Time = TimeSpan.FromSeconds(32);
        Send("bob@a.test");
        Send("carol@b.test");
        Pass(29);

        // The actor of b.test reads its queues again 30 seconds after its start, between two tries for the slot.
        _run.Store.Spool.ReadsToFail = 1;
        Pass(0.7);
        Assert.Equal(0, _run.Store.Spool.ReadsToFail);

        Pass(4);
        Assert.Equal(1, _run.Hosts.Taken("bob@a.test"));
        Assert.Equal(2, _run.Hosts.Transfers.Count);
        Pass(2);
        Assert.Equal(3, _run.Hosts.Transfers.Count);
    }

    [Fact]
    public void Two_tenants_alternate_at_a_domain_that_has_no_free_connection()
    {
        Use(new() { TransfersPerDomain = 1 });
        _run.Hosts.Time = TimeSpan.FromSeconds(1);
        SendMany(20, tenant: 2);
        SendMany(20, tenant: 3);

        Pass(15);

        Assert.Equal(5, _run.Hosts.Transfers.Take(10).Count(transfer => transfer.Queue.Tenant.Value == 3));
    }

    [Theory]
    [InlineData(false, 340)]
    [InlineData(true, 8)]
    public void A_domain_that_is_never_idle_retries_deferred_mail(bool isByOperator, int seconds)
    {
        _run.Hosts.Time = TimeSpan.FromSeconds(1.5);
        _run.Hosts.Judge = _ => NotNow;
        Send("bob@a.test");
        Pass(2);
        _run.Hosts.Judge = _ => null;
        if (isByOperator)
        {
            var row = RowOf("bob@a.test");
            _run.Store.Spool.Write(new StoreOperation.DeferSpooled(row.Id, 1, _run.Scheduler.Time.GetUtcNow(), null));
            _run.Queue.Retry(row.Remote!.Queue);
        }

        for (var i = 0; i < seconds; i++)
        {
            Send($"user{i}@a.test");
            Pass(1);
        }

        Assert.Equal(1, _run.Hosts.Taken("bob@a.test"));
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(1000, 0)]
    public void A_DSN_failure_after_the_250_does_not_resend_the_message(int failures, int reports)
    {
        (_run.Notify, _run.BodyReadsToFail) = (NotifyOn.Success, failures);
        Send("bob@a.test");

        Pass(60);

        Assert.Equal((1, reports), (_run.Hosts.Taken("bob@a.test"), _run.Reports().Length));
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Fact]
    public void A_late_notification_for_a_sent_row_does_not_resend_it()
    {
        Send("bob@a.test");
        var first = RowOf("bob@a.test");
        Pass(1);
        var row = first with { Id = _run.Store.Spool.NextId(), Queued = _run.Scheduler.Time.GetUtcNow() };
        _run.Store.Spool.Write(new StoreOperation.InsertSpool(row));
        _run.Queue.Retry(row.Remote!.Queue);
        Pass(1);
        Assert.Equal(2, _run.Hosts.Transfers.Count);

        _run.Tells.Committed([row]);
        Pass(10);

        Assert.Equal(2, _run.Hosts.Transfers.Count);
    }

    [Theory]
    [InlineData(10, 0)]
    [InlineData(120, 1)]
    public void A_250_not_recorded_within_a_minute_counts_as_a_possible_duplicate(int failures, int twice)
    {
        var counted = 0L;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (instrument.Name == "mailcluster.outbound.perhaps_twice" && _run.Meters.Owns(instrument.Meter))
            {
                own.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => counted += value);
        listener.Start();
        Send("bob@a.test");
        _run.Store.CommitsToFail = failures;

        Pass(120);

        Assert.Equal(twice, counted);
        Assert.Equal(1 + twice, _run.Hosts.Taken("bob@a.test"));
    }

    [Fact]
    public void A_hold_during_an_attempt_survives_the_delay_notice()
    {
        Use(new() { DelayNotice = TimeSpan.FromSeconds(1) });
        _run.Hosts.Time = TimeSpan.FromSeconds(2);
        _run.Hosts.Judge = _ => NotNow;
        Send("bob@a.test");
        Pass(1);
        _run.Store.Spool.Write(new StoreOperation.MarkSpooled(RowOf("bob@a.test").Id, SpoolMarks.HeldByOperator));

        Pass(3600);

        Assert.Single(_run.Hosts.Transfers);
        Assert.Equal(SpoolMarks.HeldByOperator | SpoolMarks.DelayTold, RowOf("bob@a.test").Remote!.Marks);
    }

    [Theory]
    [InlineData(true, 5)]
    [InlineData(false, 40)]
    public void Rows_that_are_held_or_removed_while_they_wait_in_memory_do_not_leave(bool isHomeTold, int ahead)
    {
        Use(new() { TransfersPerDomain = 1 });
        _run.Hosts.Time = TimeSpan.FromSeconds(1);
        SendMany(ahead);
        Send("held@a.test");
        Send("removed@a.test");
        Pass(3.5);
        _run.Store.Spool.Write(new StoreOperation.MarkSpooled(RowOf("held@a.test").Id, SpoolMarks.HeldByOperator));
        _run.Store.Spool.Write(new StoreOperation.TakeSpooled(RowOf("removed@a.test").Id));
        if (isHomeTold)
        {
            _run.Queue.Withdrawn(RowOf("held@a.test").Remote!.Queue);
        }

        Pass(120);

        Assert.Equal(ahead, _run.Hosts.Transfers.Count);
        Assert.Equal("held@a.test", Assert.Single(_run.Store.Spool.Rows).Value.Envelope.Recipient);
    }

    [Fact]
    public void Concurrency_drops_while_a_server_defers_and_recovers_when_it_accepts()
    {
        _run.Hosts.Time = TimeSpan.FromSeconds(1);
        SendMany(400);
        Pass(6);
        Assert.InRange(_run.Hosts.UnderWay, 15, 20);

        _run.Hosts.Judge = _ => NotNow;
        Pass(3);
        Assert.Equal(1, _run.Hosts.UnderWay);

        _run.Hosts.Judge = _ => null;
        Pass(7);
        Assert.InRange(_run.Hosts.UnderWay, 15, 20);
    }

    [Fact]
    public void One_deferral_halves_the_concurrency()
    {
        var pace = new DomainPace(new DomainLimits { Transfers = 20 });
        for (var i = 0; i <= 20; i++)
        {
            pace.Begun(default);
            pace.Answered(isSlowedDown: i == 20);
        }

        while (pace.Room(default) is null)
        {
            pace.Begun(default);
        }

        Assert.Equal(10, pace.UnderWay);
    }

    [Fact]
    public void The_rate_of_a_domain_holds_over_tenants_and_idle_seconds()
    {
        Use(new() { MessagesPerDomainAndMinute = 10 });
        SendMany(8, tenant: 2);
        Pass(20);
        SendMany(20, tenant: 3);

        Pass(30);
        Assert.Equal(10, _run.Hosts.Transfers.Count);
        Pass(60);
        Assert.Equal(20, _run.Hosts.Transfers.Count);
        Pass(60);
        Assert.Equal(28, _run.Hosts.Transfers.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_message_that_fails_on_this_node_backs_off_and_expires_while_others_leave(bool isUnreadable)
    {
        Use(new() { Lifetime = TimeSpan.FromHours(1) });
        Exception failure = isUnreadable ? new StoreUnavailableException("No chunk.") : new FormatException();
        _run.Hosts.Judge = address => address == "bad@a.test" ? throw failure : null;
        Send("bad@a.test");
        Pass(1);
        Send("bob@a.test");
        Pass(1);
        Assert.Equal((1, 1), (RowOf("bad@a.test").Attempts, _run.Hosts.Taken("bob@a.test")));

        Pass(7200);

        Assert.Contains("Action: failed", Assert.Single(_run.Reports()), StringComparison.Ordinal);
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Fact]
    public void A_rejection_whose_bounce_cannot_be_created_is_retried_after_the_backoff()
    {
        _run.Hosts.Judge = _ => new(RecipientFate.Refused, new RemoteReply(550, "5.1.1", "User unknown"));
        _run.BodyReadsToFail = 1;
        Send("bob@a.test");
        Pass(60);
        Assert.Equal(1, RowOf("bob@a.test").Attempts);

        Pass(300);

        Assert.Single(_run.Reports());
    }

    [Fact]
    public void A_message_whose_body_is_lost_is_bounced_without_it()
    {
        Use(new() { Lifetime = TimeSpan.FromHours(1) });
        _run.Hosts.Judge = _ => throw new StoreUnavailableException("No body.");
        (_run.BodyReadsToFail, _run.AreBodiesLost) = (int.MaxValue, true);
        Send("bob@a.test");

        Pass(7200);

        Assert.Contains("Action: failed", Assert.Single(_run.Reports()), StringComparison.Ordinal);
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_sealed_message_is_bounced_although_it_cannot_be_read(bool isOutage)
    {
        _run.Hosts.Judge = _ => new(RecipientFate.Refused, new RemoteReply(550, "5.1.1", "User unknown"));
        _run.Text = [.. _run.Text, .. Enumerable.Repeat((byte)'x', BodyLayout.HeadOctetsMax)];
        _run.SealedFailure =
            isOutage ? (ISealedBodies.InlineOctets, ObjectFault.Unavailable) : (0, ObjectFault.Damaged);
        Send("bob@a.test");

        Pass(60);

        Assert.Equal(isOutage, Assert.Single(_run.Reports()).Contains("Subject: hello", StringComparison.Ordinal));
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Fact]
    public void A_tenants_broken_smart_host_defers_only_that_tenants_mail()
    {
        Use(new() { Lifetime = TimeSpan.FromHours(1) });
        _run.Hosts.BrokenRelays.Add(2);
        _run.Hosts.Timeout = TimeSpan.FromSeconds(30);
        SendMany(30, tenant: 2);
        Send("during@a.test");
        Pass(1);
        Assert.Equal(1, _run.Hosts.Taken("during@a.test"));
        Pass(100);
        Send("after@a.test");
        Pass(1);

        Assert.Equal(1, _run.Hosts.Taken("after@a.test"));
        Assert.Empty(_run.Store.Spool.Outbound.Failures);
        Assert.InRange(_run.Hosts.Transfers.Count, 3, 5);
        Assert.All(_run.Store.Spool.Rows.Values, row => Assert.Equal("relay.tenant.test: No answer", row.LastError));
        Pass(7200);
        Assert.Equal(30, _run.Reports().Length);
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Fact]
    public void Recipients_that_need_SMTPUTF8_have_a_transaction_of_their_own()
    {
        _run.Scheduler.Run(() => _run.SendAsync("bob@a.test", "jörg@a.test", "carol@a.test"));

        Pass(1);

        Assert.Equal(
            ["bob@a.test carol@a.test", "jörg@a.test"],
            _run.Hosts.Transfers.Select(transfer => string.Join(' ', transfer.Recipients.Select(to => to.Address))));
    }

    [Theory]
    [InlineData(false, 60)]
    [InlineData(true, 150)]
    public void Unresponsive_domains_leave_slots_for_responsive_ones(bool isKnownDead, int domains)
    {
        _run.Hosts.Timeout = isKnownDead ? null : TimeSpan.FromMinutes(2);
        for (var i = 0; i < domains; i++)
        {
            _run.Hosts.Silent.Add($"dead{i}.test");
            Send($"bob@dead{i}.test");
            Send($"carol@dead{i}.test");
        }

        Pass(10);
        _run.Hosts.Timeout = TimeSpan.FromMinutes(2);
        Pass(isKnownDead ? 300 : 0);
        Send("bob@a.test");
        Pass(1);

        Assert.Equal(1, _run.Hosts.Taken("bob@a.test"));
        Assert.InRange(_run.Hosts.UnderWay, 50, 90);
        _run.Hosts.Silent.Clear();
        Pass(1800);
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Theory]
    [InlineData("bob@a.test", NotifyOn.Success, NotifyOn.Success, "relayed")]
    [InlineData("bob@a.test carol@b.test", NotifyOn.Success, NotifyOn.Never, "expanded")]
    [InlineData("bob@a.test alice@example.test", NotifyOn.Success | NotifyOn.Failure, NotifyOn.Failure, "expanded")]
    public void An_alias_reports_success_once(string targets, NotifyOn asked, NotifyOn passedOn, string action)
    {
        _run.Directory.Alias("info", "example.test", targets.Split(' '));
        _run.Notify = asked;
        Send("info@example.test");

        Pass(5);

        Assert.Equal([passedOn], _run.Hosts.Transfers.Select(transfer => transfer.Recipients[0].Notify).Distinct());
        Assert.Contains($"Action: {action}", Assert.Single(_run.Reports()), StringComparison.Ordinal);
    }

    [Fact]
    public void A_tenants_working_smart_host_gets_mail_while_the_domain_is_in_backoff()
    {
        _run.Hosts.Silent.Add("a.test");
        _run.Hosts.WorkingRelays.Add(2);
        Send("bob@a.test");
        SendMany(50, tenant: 2);
        Pass(60);
        Send("carol@a.test", tenant: 2);
        Pass(60);

        Assert.Equal("bob@a.test", Assert.Single(_run.Store.Spool.Rows).Value.Envelope.Recipient);
        Assert.Equal(1, Assert.Single(_run.Store.Spool.Outbound.Failures).Value.Failures);
        _run.Hosts.Silent.Clear();
        Pass(200);
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Fact]
    public void Recipients_are_counted_by_verdict_reason_and_destination()
    {
        List<string> counted = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (instrument.Name == "mailcluster.outbound.recipients" && _run.Meters.Owns(instrument.Meter))
            {
                own.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) =>
            counted.Add($"{value} {string.Join(' ', tags.ToArray().Select(static tag => $"{tag.Key}={tag.Value}"))}"));
        listener.Start();
        _run.Hosts.Silent.Add("icloud.com");
        _run.Hosts.Judge = static address => address switch
        {
            "later@outlook.com" => NotNow,
            "full@notgoogle.com" => new(RecipientFate.Refused, new RemoteReply(552, "5.2.2", "Full")),
            _ => null,
        };

        _run.Scheduler.Run(() => _run.SendAsync(
            "bob@google.com", "later@outlook.com", "full@notgoogle.com", "a@icloud.com", "b@icloud.com"));
        Pass(60);

        Assert.Equal(
            [
                "1 verdict=deferred reason=policy destination=microsoft",
                "1 verdict=refused reason=mailbox destination=other",
                "1 verdict=taken reason=other destination=google",
                "2 verdict=unreachable reason=network destination=apple",
            ],
            counted.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("info@example.test", "failed")]
    [InlineData("alice@example.test", "delivered")]
    public void A_remote_bounce_is_sent_under_the_recipients_tenant(string recipient, string action)
    {
        _run.Directory.Alias("info", "example.test", "bob@a.test");
        _run.Hosts.Judge = static address =>
            address == "bob@a.test" ? new(RecipientFate.Refused, new RemoteReply(550, "5.1.1", "Who")) : null;
        _run.Notify = NotifyOn.Success | NotifyOn.Failure;
        _run.Scheduler.Run(() => _run.SendAsync(new SmtpPath("carol", "b.test"), null, recipient));

        Pass(5);

        Assert.Contains($"Action: {action}", Assert.Single(_run.Reports()), StringComparison.Ordinal);
        Assert.Equal(new QueueKey("b.test", _run.User.Tenant), _run.Hosts.Transfers[^1].Queue);
    }

    [Fact]
    public void Mail_on_a_tenant_route_gets_one_delay_notice_when_its_domain_enters_backoff()
    {
        Use(new() { DelayNotice = TimeSpan.FromMinutes(1) });
        _run.Hosts.Silent.Add("a.test");
        _run.Hosts.WorkingRelays.Add(2);
        (_run.Hosts.Time, _run.Hosts.Timeout) = (TimeSpan.FromMinutes(4), TimeSpan.FromMinutes(2));
        _run.Hosts.Judge = _ => NotNow;
        Send("bob@a.test");
        Send("carol@a.test", tenant: 2);

        Pass(3600);

        Assert.Single(_run.Reports(), report => report.Contains("rfc822;carol@a.test", StringComparison.Ordinal));
    }

    private void Use(OutboundOptions options)
    {
        _run.Dispose();
        _run = new OutboundRun(options: options with { IsOn = true });
    }

    private void Pass(double seconds) => _run.Scheduler.Advance(TimeSpan.FromSeconds(seconds));

    private void Send(string address, long tenant = 1) => Assert.Equal(AcceptVerdict.Committed, _run.Scheduler.Run(
        () => _run.SendAsync(new SmtpPath("alice", "example.test"), _run.User with { Tenant = new(tenant) }, address)));

    private void SendMany(int count, long tenant = 1)
    {
        for (var i = 0; i < count; i++)
        {
            Send($"user{i}.{tenant}@a.test", tenant);
        }
    }

    private SpoolRow RowOf(string address) =>
        _run.Store.Spool.Rows.Values.Single(row => row.Envelope.Recipient == address);
}
