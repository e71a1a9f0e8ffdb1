using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Actors.Tests.Outbound;

/// <summary>Tests the spool rows that version 0.6.0 has written, which have no origin.</summary>
public sealed class OldRowTests : IDisposable
{
    private const string Alice = OutboundRun.Alice;
    private const string Info = "info@example.test";

    private readonly OutboundRun _run = new();

    public void Dispose() => _run.Dispose();

    [Theory]
    [InlineData(Alice, Alice, null, Alice)]
    [InlineData("any@web.test", null, null, "any@web.test")]
    [InlineData("", null, null, "")]
    [InlineData(Alice, Alice, Info, Alice)]
    [InlineData("boss@example.test", Alice, Info, "example.test=boss@example.test")]
    [InlineData(Alice, null, Info, "example.test=alice@example.test")]
    public void An_old_row_leaves_and_keeps_its_sender_unless_it_was_forwarded_without_proof(
        string sender, string? user, string? forwardedBy, string expected)
    {
        var (queue, now) = (new QueueKey("a.test", _run.User.Tenant), _run.Scheduler.Time.GetUtcNow());
        var body = new StoreOperation.InsertBody(_run.Store.NextId(), _run.Text, _run.Text.Length, 0);
        var row = new SpoolRow(
            _run.Store.Spool.NextId(), default, body.Body, (uint)body.Octets, (uint)body.Octets,
            new(sender, "bob@a.test", SmtpBodyKind.SevenBit, false, user), now, 0, now, null)
        {
            Remote = new RemoteCopy(queue, ForwardedBy: forwardedBy),
        };
        _run.Scheduler.Run(() =>
        {
            var unit = new CommitUnit(1);
            unit.Contribute(_run.Store.NewCommitter(), null, [body, new StoreOperation.InsertSpool(row)]);
            return unit.Completion;
        });

        _run.Queue.Retry(queue);
        _run.Scheduler.Advance(TimeSpan.FromSeconds(5));

        var transfer = Assert.Single(_run.Hosts.Transfers);
        Assert.Equal(expected, transfer.Sender.Split('=', 4)[^1]);
        Assert.Equal(forwardedBy is null ? null : SignatureKind.Envelope, transfer.Signature);
    }
}
