using MailCluster.Actors.Outbound;
using MailCluster.Actors.Tests.Diagnosis;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;
using Xunit;

namespace MailCluster.Actors.Tests.Outbound;

/// <summary>What the queue does with a remote server's reply, and where the reply can be read afterwards.</summary>
public sealed class RemoteReplyTests : IDisposable
{
    private readonly KeptTrace _trace = new();
    private readonly OutboundRun _run;

    public RemoteReplyTests() => _run = new OutboundRun(trace: _trace);

    public void Dispose() => _run.Dispose();

    [Theory]
    [InlineData(421, "4.7.0")]
    [InlineData(450, "4.7.28")]
    public void A_server_that_asks_for_backoff_defers_the_whole_domain(int code, string status)
    {
        _run.Hosts.Judge = _ => new(RecipientFate.Deferred, new RemoteReply(code, status, "Too much mail"));
        string[] addresses = [.. Enumerable.Range(0, 30).Select(i => $"reader{i}@a.test")];
        Array.ForEach(addresses, address => Send(address));

        _run.Scheduler.Advance(TimeSpan.FromMinutes(4));
        Assert.InRange(_run.Hosts.Transfers.Count, 1, 3);
        _run.Hosts.Judge = static _ => null;
        _run.Scheduler.Advance(TimeSpan.FromMinutes(2));

        Assert.All(addresses, address => Assert.Equal(1, _run.Hosts.Taken(address)));
    }

    [Fact]
    public void A_message_that_always_gets_421_does_not_keep_other_mail_waiting()
    {
        _run.Hosts.Judge = static address =>
            address == "bob@a.test" ? new(RecipientFate.Deferred, new RemoteReply(421, "4.3.0", "Crashed")) : null;
        Send("bob@a.test");
        _run.Scheduler.Advance(TimeSpan.FromMinutes(1));
        Send("carol@a.test");

        _run.Scheduler.Advance(TimeSpan.FromMinutes(5));

        Assert.Equal(1, _run.Hosts.Taken("carol@a.test"));
    }

    /// <summary>With two domains, the first failure is stored until the second is known.</summary>
    [Theory]
    [InlineData("bob@a.test")]
    [InlineData("bob@a.test", "carol@b.test")]
    public void A_bounce_quotes_the_reply_without_a_status_of_ours(params string[] addresses)
    {
        var reply = new RemoteReply(550, "5.0.0", "no such user") { Verbatim = "550-no such 550 user" };
        _run.Hosts.Judge = _ => new(RecipientFate.Refused, reply);
        Send(addresses);

        _run.Scheduler.Advance(TimeSpan.FromMinutes(1));

        var lines = Assert.Single(_run.Reports()).Split("\r\n");
        Assert.Equal(addresses.Length, lines.Count(line => line == "Diagnostic-Code: smtp; 550-no such 550 user"));
        Assert.Equal(addresses.Length, lines.Count(line => line == "Status: 5.0.0"));
    }

    [Fact]
    public void Expiry_changes_the_status_but_not_the_quoted_reply()
    {
        _run.Hosts.Judge = static _ => new(RecipientFate.Deferred, new RemoteReply(554, "5.7.1", "Listed"));
        Send("bob@a.test");

        _run.Scheduler.Advance(TimeSpan.FromDays(5.2));

        var reports = _run.Reports();
        Assert.Contains("Action: delayed\r\nStatus: 4.7.1", reports[0], StringComparison.Ordinal);
        Assert.Contains("Action: failed\r\nStatus: 4.4.7", reports[1], StringComparison.Ordinal);
        Assert.Contains("Diagnostic-Code: smtp; 554 5.7.1 Listed", reports[1], StringComparison.Ordinal);
    }

    [Fact]
    public void A_long_forwarded_sender_is_shortened_only_for_a_server_that_rejects_it()
    {
        _run.Directory.Alias("info", "example.test", "bob@a.test");
        _run.Hosts.Judge = _ => _run.Hosts.Transfers[^1].Sender.IndexOf('@') > 64
            ? new(RecipientFate.Refused, new RemoteReply(501, "5.0.0", "Path too long")) : null;
        _run.Scheduler.Run(() => _run.SendAsync(new SmtpPath(new('l', 60), "b.test"), null, "info@example.test"));

        _run.Scheduler.Advance(TimeSpan.FromSeconds(5));

        Assert.Equal(1, _run.Hosts.Taken("bob@a.test"));
        Assert.All(_run.Hosts.Transfers, transfer => Assert.Matches("^SRS0=.*@example.test$", transfer.Sender));
        Assert.Equal(2, _run.Hosts.Transfers.Count);
        Assert.Empty(_run.Reports());
    }

    [Theory]
    [InlineData("info@example.test")]
    [InlineData("example.test")]
    [InlineData("bob@a.test")]
    public async Task The_trace_finds_forwarded_mail_by_alias_and_by_target(string address)
    {
        _run.Directory.Alias("info", "example.test", "bob@a.test");
        _run.Hosts.Silent.Add("a.test");
        _run.Scheduler.Run(() => _run.SendAsync(new SmtpPath("carol", "b.test"), null, "info@example.test"));
        _run.Scheduler.Advance(TimeSpan.FromMinutes(1));
        _run.Hosts.Silent.Clear();
        _run.Scheduler.Advance(TimeSpan.FromMinutes(5));
        await _run.Trace!.FlushAsync(TestContext.Current.CancellationToken);

        var filter = new TraceFilter { Address = address };
        var found = _trace.Events.Where(what => filter.Takes(what)).ToArray();
        var block = new TraceBlockWriter(found[0].Time);
        block.Add(found[0]);

        Assert.True(filter.MayTakeOf(block.Keys));
        Assert.Equal([TraceKind.Waiting, TraceKind.Waiting, TraceKind.Sent], found.Select(what => what.Kind));
        Assert.Equal("forwarded to <bob@a.test>: mx.a.test: No answer", found[1].Reason);
    }

    [Fact]
    public async Task The_trace_names_each_alias_that_leads_to_the_same_target()
    {
        _run.Directory.Alias("info", "example.test", "bob@a.test");
        _run.Directory.Alias("sales", "example.test", "bob@a.test");
        Send("info@example.test", "sales@example.test");
        await _run.Trace!.FlushAsync(TestContext.Current.CancellationToken);

        Assert.Equal(
            ["info@example.test", "sales@example.test"],
            _trace.Events.Where(what => what.Kind == TraceKind.Waiting).Select(what => what.Recipient));
    }

    private void Send(params string[] addresses) =>
        Assert.Equal(AcceptVerdict.Committed, _run.Scheduler.Run(() => _run.SendAsync(addresses)));
}
