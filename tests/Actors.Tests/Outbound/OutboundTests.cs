using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Actors.Tests.Outbound;

public sealed class OutboundTests : IDisposable
{
    private static readonly RecipientEnd NotNow =
        new(RecipientFate.Deferred, new RemoteReply(451, "4.7.1", "Greylisted"));

    private static readonly RecipientEnd Never =
        new(RecipientFate.Refused, new RemoteReply(550, "5.1.1", "User unknown"));

    private readonly OutboundRun _run = new();

    public void Dispose() => _run.Dispose();

    [Fact]
    public void A_message_goes_to_all_recipients_of_a_domain_in_one_transaction()
    {
        Send("bob@a.test", "carol@a.test", "dave@b.test");

        _run.Scheduler.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(2, _run.Hosts.Transfers.Count);
        Assert.Equal(1, _run.Hosts.Taken("bob@a.test"));
        Assert.Equal(1, _run.Hosts.Taken("carol@a.test"));
        Assert.Equal(1, _run.Hosts.Taken("dave@b.test"));
        Assert.Empty(_run.Store.Spool.Rows);
        Assert.Empty(_run.Reports());
    }

    [Fact]
    public void Local_copies_are_delivered_and_remote_copies_are_sent()
    {
        Send(OutboundRun.Alice, "bob@a.test");

        _run.Scheduler.Advance(TimeSpan.FromSeconds(1));

        Assert.Single(_run.Store.Rows(_run.User.Account.Mailbox));
        Assert.Equal(1, _run.Hosts.Taken("bob@a.test"));
    }

    [Fact]
    public void A_deferred_message_is_retried_until_it_is_accepted()
    {
        var attempts = 0;
        _run.Hosts.Judge = _ => ++attempts < 3 ? NotNow : null;
        Send("bob@a.test");

        _run.Scheduler.Advance(TimeSpan.FromMinutes(4));
        Assert.Equal(1, attempts);
        _run.Scheduler.Advance(TimeSpan.FromMinutes(20));

        Assert.Equal(3, attempts);
        Assert.Equal(1, _run.Hosts.Taken("bob@a.test"));
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Fact]
    public void A_message_that_finds_no_free_connection_goes_as_soon_as_there_is_one()
    {
        _run.Hosts.IsFull = true;
        Send("bob@a.test");
        _run.Scheduler.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(0, Assert.Single(_run.Store.Spool.Rows).Value.Attempts);
        _run.Hosts.IsFull = false;

        _run.Scheduler.Advance(TimeSpan.FromSeconds(10));

        Assert.Equal(1, _run.Hosts.Taken("bob@a.test"));
    }

    [Fact]
    public void A_rejection_causes_one_bounce_that_quotes_the_server()
    {
        _run.Hosts.Judge = address => address.StartsWith("no", StringComparison.Ordinal) ? Never : null;
        Send("nobody@a.test", "nowhere@a.test", "bob@a.test");

        _run.Scheduler.Advance(TimeSpan.FromSeconds(5));

        var report = Assert.Single(_run.Reports());
        Assert.Contains("Final-Recipient: rfc822;nobody@a.test", report, StringComparison.Ordinal);
        Assert.Contains("Final-Recipient: rfc822;nowhere@a.test", report, StringComparison.Ordinal);
        Assert.DoesNotContain("bob@a.test", report, StringComparison.Ordinal);
        Assert.Contains("User unknown", report, StringComparison.Ordinal);
        Assert.Single(_run.Store.Rows(_run.User.Account.Mailbox));
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Fact]
    public void An_unreachable_domain_enters_backoff_and_its_senders_are_notified()
    {
        _run.Hosts.Silent.Add("dead.test");
        for (var i = 0; i < 30; i++)
        {
            Send($"user{i}@dead.test");
        }

        _run.Scheduler.Advance(TimeSpan.FromMinutes(4));
        Assert.True(_run.Hosts.Transfers.Count < 8, $"{_run.Hosts.Transfers.Count} attempts");
        Assert.Equal("mx.dead.test", Assert.Single(_run.Store.Spool.Outbound.Failures).Value.Host);

        _run.Scheduler.Advance(TimeSpan.FromHours(7));
        Assert.Equal(30, Reports("Action: delayed"));

        _run.Scheduler.Advance(TimeSpan.FromDays(5));
        Assert.Equal(30, Reports("Action: failed"));
        Assert.Empty(_run.Store.Spool.Rows);
        Assert.True(_run.Hosts.Transfers.Count < 300, $"{_run.Hosts.Transfers.Count} attempts");
    }

    [Fact]
    public void Domains_that_failed_together_are_retried_in_turn_with_new_mail_first()
    {
        var rows = _run.Store.Spool.Rows;
        _run.Hosts.Silent.UnionWith(Enumerable.Range(0, 450).Select(static number => $"d{number}.test"));
        Send([.. _run.Hosts.Silent.Select(static domain => $"user@{domain}")]);

        _run.Scheduler.Advance(TimeSpan.FromMinutes(4));
        _run.Hosts.Silent.Clear();
        for (var second = 0; second < 600 && rows.Count > 300; second++)
        {
            var before = rows.Count;
            _run.Scheduler.Advance(TimeSpan.FromSeconds(1));
            Assert.InRange(before - rows.Count, 0, 60);
        }

        var last = _run.Store.Spool.Outbound.Failures.Values.MaxBy(static failure => failure.NextAttempt)!.Domain;
        Send($"new@{last}");
        _run.Scheduler.Advance(TimeSpan.FromSeconds(1));
        Assert.DoesNotContain(rows.Values, row => row.Remote?.Queue.Domain == last);
        Assert.InRange(rows.Count, 100, 300);

        _run.Scheduler.Advance(TimeSpan.FromSeconds(10));
        Assert.Empty(rows);
    }

    [Fact]
    public void A_domain_that_comes_back_gets_all_of_its_mail()
    {
        _run.Hosts.Silent.Add("a.test");
        for (var i = 0; i < 500; i++)
        {
            Send($"user{i}@a.test");
        }

        _run.Scheduler.Advance(TimeSpan.FromMinutes(3));
        _run.Hosts.Silent.Clear();
        _run.Scheduler.Advance(TimeSpan.FromMinutes(10));

        Assert.Equal(500, Enumerable.Range(0, 500).Sum(i => _run.Hosts.Taken($"user{i}@a.test")));
        Assert.Empty(_run.Store.Spool.Rows);
        Assert.Empty(_run.Store.Spool.Outbound.Failures);
        Assert.Equal(20, _run.Hosts.MostUnderWay);
    }

    [Fact]
    public void With_outbound_delivery_off_all_mail_stays_queued()
    {
        using var off = new OutboundRun(options: new OutboundOptions());
        Assert.Equal(AcceptVerdict.Committed, off.Scheduler.Run(() => off.SendAsync("bob@a.test")));

        off.Scheduler.Advance(TimeSpan.FromDays(10));

        Assert.Empty(off.Hosts.Transfers);
        Assert.Single(off.Store.Spool.Rows);
    }

    [Fact]
    public void Mail_above_a_users_recipient_limit_is_held()
    {
        using var run = new OutboundRun(options: new OutboundOptions { IsOn = true, RecipientsPerUserAndHour = 3 });
        run.Scheduler.Run(() => run.SendAsync("1@a.test", "2@a.test", "3@a.test"));
        Assert.Equal(AcceptVerdict.Committed, run.Scheduler.Run(() => run.SendAsync("4@a.test")));

        run.Scheduler.Advance(TimeSpan.FromMinutes(30));

        Assert.Equal(0, run.Hosts.Taken("4@a.test"));
        var held = Assert.Single(run.Store.Spool.Rows).Value;
        Assert.Equal(SpoolMarks.HeldByLimit, held.Remote!.Marks);
        Assert.True(held.IsParked);
    }

    [Fact]
    public void A_tenant_at_its_connection_limit_does_not_delay_others()
    {
        using var run = new OutboundRun(options: new OutboundOptions { IsOn = true, TransfersPerTenant = 1 });
        SendAs(run, tenant: 2, count: 300, "flood");
        run.Scheduler.Advance(TimeSpan.FromSeconds(1));
        SendAs(run, tenant: 3, count: 20, "other");

        run.Scheduler.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(20, Taken(run, 20, "other"));
        Assert.InRange(Taken(run, 300, "flood"), 20, 200);
    }

    [Fact]
    public void Mail_above_a_tenants_rate_is_delayed_without_affecting_other_tenants()
    {
        using var run = new OutboundRun(
            options: new OutboundOptions { IsOn = true, MessagesPerTenantAndMinute = 10 });
        SendAs(run, tenant: 2, count: 30, "flood");
        run.Scheduler.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(10, Taken(run, 30, "flood"));
        SendAs(run, tenant: 3, count: 10, "other");
        run.Scheduler.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(10, Taken(run, 10, "other"));

        run.Scheduler.Advance(TimeSpan.FromSeconds(70));
        Assert.Equal(20, Taken(run, 30, "flood"));
        run.Scheduler.Advance(TimeSpan.FromSeconds(70));
        Assert.Equal(30, Taken(run, 30, "flood"));
        Assert.Equal(0, run.Hosts.Repeated);
        Assert.Empty(run.Store.Spool.Rows);
    }

    [Fact]
    public void A_tenant_above_its_rate_does_not_consume_the_domains_rate()
    {
        using var run = new OutboundRun(options: new OutboundOptions
        {
            IsOn = true, MessagesPerTenantAndMinute = 1, MessagesPerDomainAndMinute = 10,
        });
        SendAs(run, tenant: 2, count: 200, "flood");
        run.Scheduler.Advance(TimeSpan.FromSeconds(30));
        SendAs(run, tenant: 3, count: 1, "other");

        run.Scheduler.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal((1, 1), (Taken(run, 200, "flood"), Taken(run, 1, "other")));
    }

    [Fact]
    public void A_bounce_to_an_SRS_address_is_relayed_to_the_original_sender()
    {
        _run.Directory.Alias("info", "example.test", "Bob@a.test");
        var forwarded = Resolve(new SmtpPath("info", "example.test"), new SmtpPath("carol", "b.test"), default);
        var target = Assert.Single(Assert.IsType<RecipientVerdict.Local>(forwarded).Elsewhere);
        Assert.Equal("Bob@a.test", target.Address);
        Assert.Equal("info@example.test", target.ForwardedBy);

        var senders = new SenderRewriting([new byte[] { 1, 2, 3 }]);
        var rewritten = senders.Rewrite("carol@b.test", false, "example.test", _run.Scheduler.Time.GetUtcNow());
        var local = rewritten[..rewritten.IndexOf('@')];
        var back = Resolve(new SmtpPath(local, "example.test"), SmtpPath.Null, default);

        Assert.Equal(
            "carol@b.test", Assert.Single(Assert.IsType<RecipientVerdict.Local>(back).Elsewhere).Address);
        Assert.IsType<RecipientVerdict.Unknown>(
            Resolve(new SmtpPath(local[..^1], "example.test"), SmtpPath.Null, default));
    }

    [Fact]
    public void Removing_a_copy_during_a_transfer_does_not_resend_the_others()
    {
        _run.Hosts.Time = TimeSpan.FromSeconds(2);
        Send("bob@a.test", "carol@a.test", "dave@a.test");
        _run.Scheduler.Advance(TimeSpan.FromSeconds(1));
        var removed = new CommitUnit(1);
        removed.Contribute(
            _run.Store.NewCommitter(), null, new StoreOperation.TakeSpooled(_run.Store.Spool.Rows.Keys.First()));

        _run.Scheduler.Advance(TimeSpan.FromHours(1));

        Assert.Equal(0, _run.Hosts.Repeated);
        Assert.Equal(1, _run.Hosts.Taken("dave@a.test"));
        Assert.Empty(_run.Store.Spool.Rows);
    }

    [Fact]
    public void A_forwarded_copy_has_a_rewritten_sender_and_bounces_to_the_original_one()
    {
        _run.Directory.Alias("info", "example.test", "bob@a.test");
        _run.Hosts.Judge = static address => address == "bob@a.test" ? Never : null;
        _run.Scheduler.Run(() => _run.SendAsync(new SmtpPath("carol", "b.test"), null, "info@example.test"));

        _run.Scheduler.Advance(TimeSpan.FromSeconds(5));

        Assert.Equal(2, _run.Hosts.Transfers.Count);
        Assert.Matches("^SRS0=.*=b.test=carol@example.test$", _run.Hosts.Transfers[0].Sender);
        Assert.Equal(("", "carol@b.test"), (
            _run.Hosts.Transfers[1].Sender, Assert.Single(_run.Hosts.Transfers[1].Recipients).Address));
        var report = Assert.Single(_run.Reports());
        Assert.Contains("Final-Recipient: rfc822;info@example.test", report, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("bob", "a.test")]
    [InlineData("bob%a.test", "example.org")]
    [InlineData("bob@a.test", "example.org")]
    [InlineData("bob!a.test", "[192.0.2.1]")]
    public void Unauthenticated_clients_cannot_relay_with_any_address_spelling(string localPart, string domain) =>
        Assert.IsType<RecipientVerdict.NotLocal>(
            Resolve(new SmtpPath(localPart, domain), new SmtpPath("carol", "b.test"), default));

    [Theory]
    [InlineData("alice", "example.test", true)]
    [InlineData("alice+news", "example.test", true)]
    [InlineData("info", "example.test", true)]
    [InlineData("bob", "example.test", false)]
    [InlineData("alice", "elsewhere.test", false)]
    public void A_user_can_send_only_from_own_addresses(string localPart, string domain, bool isHis)
    {
        _run.Directory.Alias("info", "example.test", OutboundRun.Alice);

        var verdict = Resolve(
            new SmtpPath("bob", "a.test"), new SmtpPath(localPart, domain), new SendingParty(_run.User, false));

        Assert.Equal(isHis, verdict is RecipientVerdict.Local);
        Assert.Equal(!isHis, verdict is RecipientVerdict.ForeignSender);
    }

    /// <summary>Sends one message each to "name0@a.test", "name1@a.test" and so on, as a user of the tenant.</summary>
    private static void SendAs(OutboundRun run, long tenant, int count, string name)
    {
        var user = run.User with { Tenant = new TenantId(tenant) };
        for (var i = 0; i < count; i++)
        {
            var address = $"{name}{i}@a.test";
            Assert.Equal(AcceptVerdict.Committed, run.Scheduler.Run(
                () => run.SendAsync(new SmtpPath("alice", "example.test"), user, address)));
        }
    }

    private static int Taken(OutboundRun run, int count, string name) =>
        Enumerable.Range(0, count).Sum(i => run.Hosts.Taken($"{name}{i}@a.test"));

    private int Reports(string action) =>
        _run.Reports().Count(text => text.Contains(action, StringComparison.Ordinal));

    private RecipientVerdict Resolve(SmtpPath to, SmtpPath from, SendingParty party) =>
        _run.Scheduler.Run(() => _run.Routes.ResolveAsync(to, from, party, CancellationToken.None).AsTask());

    private void Send(params string[] addresses) =>
        Assert.Equal(AcceptVerdict.Committed, _run.Scheduler.Run(() => _run.SendAsync(addresses)));
}
