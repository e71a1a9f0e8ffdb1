using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Actors.Tests.Outbound;

/// <summary>Mail that a milter quarantines or DMARC marks as junk is neither sent out automatically nor lost.</summary>
public sealed class OutboundJunkTests : IDisposable
{
    private readonly OutboundRun _run = new() { Traits = MessageTraits.Junk };

    public void Dispose() => _run.Dispose();

    [Theory]
    [InlineData("alice@example.test", "ann@far.test")]
    [InlineData("alice+tag@example.test", "alice@example.test ann@far.test")]
    [InlineData("info@example.test", "ann@far.test")]
    [InlineData("alice@example.test", "list@example.test")]
    public void Junk_for_a_user_who_forwards_stays_in_the_mailbox(string recipient, string forwards)
    {
        _run.Directory.Alias("alice", "example.test", forwards.Split(' '));
        _run.Directory.Alias("info", "example.test", OutboundRun.Alice);
        _run.Directory.Alias("list", "example.test", "ann@far.test");

        Give(recipient);

        Assert.Empty(_run.Hosts.Transfers);
        Assert.Empty(_run.Store.Spool.Rows);
        Assert.Single(_run.Store.Rows(_run.User.Account.Mailbox));
    }

    [Theory]
    [InlineData("bob@far.test", 0)]
    [InlineData("bob@far.test alice@example.test", 1)]
    public void Junk_for_somebody_without_a_mailbox_is_held(string targets, int inMailbox)
    {
        _run.Directory.Alias("info", "example.test", targets.Split(' '));

        Give("info@example.test");

        Assert.Empty(_run.Hosts.Transfers);
        Assert.True(Assert.Single(_run.Store.Spool.Rows).Value is { IsParked: true, Remote.IsHeld: true });
        Assert.Equal(inMailbox, _run.Store.Rows(_run.User.Account.Mailbox).Count);
    }

    [Fact]
    public void Junk_from_a_local_user_is_sent_only_after_release()
    {
        _run.Scheduler.Run(() => _run.SendAsync("bob@far.test"));
        _run.Scheduler.Advance(TimeSpan.FromHours(1));
        Assert.Empty(_run.Hosts.Transfers);

        var row = Assert.Single(_run.Store.Spool.Rows).Value;
        _run.Store.Spool.Write(new StoreOperation.DeferSpooled(row.Id, 0, _run.Scheduler.Time.GetUtcNow(), null));
        _run.Store.Spool.Write(new StoreOperation.MarkSpooled(row.Id, SpoolMarks.None, SpoolMarks.HeldByOperator));
        _run.Queue.Retry(row.Remote!.Queue);
        _run.Scheduler.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(1, _run.Hosts.Taken("bob@far.test"));
    }

    private void Give(string recipient)
    {
        Assert.Equal(
            AcceptVerdict.Committed,
            _run.Scheduler.Run(() => _run.SendAsync(new SmtpPath("eve", "b.test"), null, recipient)));
        _run.Scheduler.Advance(TimeSpan.FromHours(1));
    }
}
