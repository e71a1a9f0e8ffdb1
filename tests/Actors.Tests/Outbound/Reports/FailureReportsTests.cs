using MailCluster.Actors.Outbound;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Actors.Tests.Outbound.Reports;

public sealed class FailureReportsTests
{
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, true)]
    [InlineData(4, true)]
    public void Rejections_at_several_domains_share_one_bounce_even_across_a_crash(ulong seed, bool crashes)
    {
        using var run = new OutboundRun(seed);
        Send(run, "no@a.test", "no@b.test", "bob@c.test", "bob@silent.test");
        run.Scheduler.Advance(TimeSpan.FromSeconds(2));
        Assert.Empty(run.Reports());
        if (crashes)
        {
            run.Start();
        }

        run.Scheduler.Advance(TimeSpan.FromSeconds(crashes ? 330 : 10));

        Assert.Single(run.Store.Rows(run.User.Account.Mailbox));
        Assert.Equal("bob@silent.test", Assert.Single(run.Store.Spool.Rows).Value.Envelope.Recipient);
        foreach (var domain in (string[])["a.test", "b.test"])
        {
            Assert.Single(run.Hosts.Transfers, transfer => transfer.Queue.Domain == domain);
            Assert.Contains(
                $"Remote-MTA: dns; mx.{domain}\r\nDiagnostic-Code: smtp; 550 5.1.1 Who is no@{domain}",
                run.Reports()[0], StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_message_that_expires_at_two_unresponsive_domains_bounces_once()
    {
        using var run = new OutboundRun(options: new()
        {
            IsOn = true,
            Lifetime = TimeSpan.FromMinutes(4),
        });
        run.Hosts.Silent.Add("dead.test");
        Send(run, "bob@dead.test", "bob@silent.test");

        run.Scheduler.Advance(TimeSpan.FromMinutes(6));

        Assert.Single(run.Store.Rows(run.User.Account.Mailbox));
        Assert.Equal(2, Assert.Single(run.Reports()).AsSpan().Count("Status: 4.4.7"));
        Assert.Empty(run.Store.Spool.Rows);
    }

    [Fact]
    public void A_failed_shared_bounce_is_created_later_without_another_transfer()
    {
        using var run = new OutboundRun { BodyReadsToFail = 2 };
        Send(run, "no@a.test", "bob@silent.test");

        run.Scheduler.Advance(TimeSpan.FromMinutes(6));
        Assert.Empty(run.Reports());
        run.Scheduler.Advance(TimeSpan.FromMinutes(6));

        Assert.Contains("Who is no@a.test", Assert.Single(run.Reports()), StringComparison.Ordinal);
        Assert.Single(run.Hosts.Transfers, static transfer => transfer.Queue.Domain == "a.test");
    }

    [Fact]
    public void One_bounce_lists_at_most_50_recipients()
    {
        using var run = new OutboundRun();
        Send(run, [.. Enumerable.Range(0, 60).Select(static number => $"no{number}@d{number % 3}.test")]);

        run.Scheduler.Advance(TimeSpan.FromSeconds(15));

        Assert.Equal(2, run.Store.Rows(run.User.Account.Mailbox).Count);
        Assert.Empty(run.Store.Spool.Rows);
    }

    [Fact]
    public void Over_all_attempts_and_restarts_a_recipient_is_named_once_as_late_and_once_as_failed()
    {
        using var run = new OutboundRun(options: new() { IsOn = true, Lifetime = TimeSpan.FromHours(10) });
        Send(run, "no@a.test", "bob@silent.test", "eve@silent.test", "later@b.test");
        var refusing = run.Hosts.Judge;
        run.Hosts.Judge = address => refusing(address)
            ?? new RecipientEnd(RecipientFate.Deferred, new RemoteReply(451, "4.7.1", "Later"));

        for (var hour = 0; hour < 14; hour++)
        {
            run.Scheduler.Advance(TimeSpan.FromHours(1));
            run.Start();
        }

        Assert.Empty(run.Store.Spool.Rows);
        Assert.Equal([0, 1, 1, 1], Named("delayed"));
        Assert.Equal([1, 1, 1, 1], Named("failed"));
        Assert.Equal(2, With("delayed").Count());

        IEnumerable<string> With(string action) =>
            run.Reports().Where(report => report.Contains($"Action: {action}", StringComparison.Ordinal));

        IEnumerable<int> Named(string action) => ((string[])["no", "bob", "eve", "later"]).Select(name =>
            With(action).Sum(report => report.AsSpan().Count($"Final-Recipient: rfc822;{name}@")));
    }

    private static void Send(OutboundRun run, params string[] addresses)
    {
        run.Hosts.Silent.Add("silent.test");
        run.Hosts.Judge = static address => address.StartsWith("no", StringComparison.Ordinal)
            ? new RecipientEnd(RecipientFate.Refused, new RemoteReply(550, "5.1.1", $"Who is {address}")) : null;
        Assert.Equal(AcceptVerdict.Committed, run.Scheduler.Run(() => run.SendAsync(addresses)));
    }
}
