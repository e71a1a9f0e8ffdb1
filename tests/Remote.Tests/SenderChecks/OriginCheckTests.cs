using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using MailCluster.Remote.Origin;
using Microsoft.Extensions.DependencyInjection;
using MimeKit.Cryptography;
using Xunit;

namespace MailCluster.Remote.Tests.SenderChecks;

public sealed class OriginCheckTests : IDisposable
{
    private const string Mail = "From: Ann <ann@example.com>\r\nSubject: x\r\n\r\ntext\r\n";

    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly HandTime _time = new();
    private CancellationToken _stop = TestContext.Current.CancellationToken;
    private readonly Zone _zone = new Zone()
        .Txt("rsa._domainkey.example.com", SignedMessages.RsaKey)
        .Txt("rsa._domainkey.lists.example", SignedMessages.RsaKey)
        .Txt("rsa._domainkey.relay.example", SignedMessages.RsaKey)
        .Txt("_dmarc.example.com", "v=DMARC1; p=reject")
        .Txt("example.com", "v=spf1 ip4:192.0.2.1 -all");

    public void Dispose() => _services.Dispose();

    [Fact]
    public async Task A_signed_message_from_its_own_host_passes_all_checks()
    {
        var report = await CheckAsync(SignedMessages.ByKind["relaxed"]);
        Assert.Equal((DmarcRequest.Nothing, "example.com"), (report.Request, report.AuthorDomain));
        var signature = SignedMessages.ByKind["relaxed"];
        var b = signature.Substring(signature.IndexOf(" b=", StringComparison.Ordinal) + 3, 8);
        Assert.Equal(
            "Authentication-Results: mx.example.net;\r\n"
            + "\tspf=none reason=\"no record\" smtp.helo=mail.example.com;\r\n"
            + "\tspf=pass smtp.mailfrom=ann@example.com;\r\n"
            + "\tdkim=pass header.d=example.com header.s=rsa header.a=rsa-sha256\r\n"
            + $"\t header.b={Quoted(b)} header.i=@example.com;\r\n"
            + "\tarc=none reason=\"no chain\";\r\n"
            + "\tdmarc=pass header.from=example.com\r\n",
            Encoding.ASCII.GetString(report.Field.Span));
    }

    [Fact]
    public async Task A_forged_author_is_rejected_according_to_the_domain_policy()
    {
        var report = await CheckAsync(Mail, client: "203.0.113.9");
        Assert.Equal(
            (DmarcRequest.Reject, "example.com", false), (report.Request, report.AuthorDomain, report.IsOverridden));
        Assert.Contains("dmarc=fail", Encoding.ASCII.GetString(report.Field.Span), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("lists.example", false)]
    [InlineData("relay.example", false)]
    [InlineData("relay.example lists.example", true)]
    public async Task A_chain_of_trusted_sealers_excuses_a_fail(string trusted, bool isOverridden)
    {
        var options = new OriginOptions { TrustedSealers = [.. trusted.Split(' ')] };
        var report = await CheckAsync(SignedMessages.ByKind["ARC"], "203.0.113.9", options);
        Assert.Equal(isOverridden, report.IsOverridden);
        Assert.Equal(isOverridden ? DmarcRequest.Nothing : DmarcRequest.Reject, report.Request);
    }

    [Theory]
    [InlineData("Subject: x", OriginResult.PermError, DmarcRequest.Nothing)]
    [InlineData("From: nobody", OriginResult.PermError, DmarcRequest.Nothing)]
    [InlineData("From: a@other.example, b@example.com", OriginResult.Fail, DmarcRequest.Reject)]
    [InlineData("From: a@other.example\r\nFrom: b@EXAMPLE.com", OriginResult.Fail, DmarcRequest.Reject)]
    [InlineData("From: a@a.test, a@b.test, a@c.test, a@d.test, a@e.test", OriginResult.PermError, DmarcRequest.Nothing)]
    [InlineData("From: a@other.example", OriginResult.None, DmarcRequest.Nothing)]
    public async Task The_worst_of_several_authors_counts(string from, OriginResult result, DmarcRequest request)
    {
        var report = await CheckAsync(from + "\r\n\r\ntext\r\n", client: "203.0.113.9");
        Assert.Equal(result, report.Verdicts.Single(x => x.Method == OriginMethod.Dmarc).Code);
        Assert.Equal(request, report.Request);
    }

    /// <summary>A forger must not be able to avoid the DMARC verdict by using a slow name server.</summary>
    [Fact]
    public async Task Dns_timeouts_of_unrelated_domains_do_not_excuse_a_forged_author()
    {
        _zone.Delay = (name, end) =>
            name.EndsWith("slow.example", StringComparison.Ordinal) ? NeverAsync(end) : Task.CompletedTask;
        const string signature = "DKIM-Signature: v=1; a=rsa-sha256; d=slow.example; s=s; h=from; bh=AAAA; b=AAAA\r\n";
        var check = CheckAsync(signature + Mail, "203.0.113.9", reversePath: "a@slow.example");
        Assert.False(check.IsCompleted);
        _time.Pass(TimeSpan.FromSeconds(20));
        var report = await check;
        Assert.Equal(DmarcRequest.Reject, report.Request);
        Assert.Equal(2, report.Verdicts.Count(x => x.Code == OriginResult.TempError));
    }

    /// <summary>RFC 7208 §4.6.4.</summary>
    [Fact]
    public async Task Spf_may_take_twenty_seconds()
    {
        var answer = new TaskCompletionSource();
        _zone.Delay = (_, end) => answer.Task.WaitAsync(end);
        var check = CheckAsync(Mail);
        _time.Pass(TimeSpan.FromSeconds(19));
        answer.SetResult();
        Assert.Contains((await check).Verdicts, x => x is { Method: OriginMethod.Spf, Code: OriginResult.Pass });
    }

    [Fact]
    public async Task When_no_server_answers_there_is_a_report_in_time()
    {
        _zone.Delay = (_, end) => NeverAsync(end);
        var check = CheckAsync(SignedMessages.ByKind["ARC"], options: new() { ChecksSenderId = true });
        _time.Pass(TimeSpan.FromSeconds(20));
        _time.Pass(TimeSpan.FromSeconds(10));
        var report = await check;
        Assert.Equal(DmarcRequest.Nothing, report.Request);
        Assert.Equal(OriginResult.TempError, report.Verdicts.Single(x => x.Method == OriginMethod.Dmarc).Code);
    }

    [Fact]
    public async Task Cancellation_stops_the_check()
    {
        _zone.Delay = (_, end) => NeverAsync(end);
        using var stop = new CancellationTokenSource();
        _stop = stop.Token;
        var check = CheckAsync(Mail);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => check);
    }

    [Fact]
    public async Task A_header_of_megabytes_is_not_read()
    {
        var report = await CheckAsync("X: " + new string('x', 8 << 20) + "\r\n" + Mail);
        Assert.Equal(OriginResult.Policy, report.Verdicts.Single(x => x.Method == OriginMethod.Dkim).Code);
        Assert.Equal(OriginResult.PermError, report.Verdicts.Single(x => x.Method == OriginMethod.Dmarc).Code);
        Assert.Contains(report.Verdicts, x => x is { Method: OriginMethod.Spf, Code: OriginResult.Pass });
    }

    [Theory]
    [InlineData("a\r\nX-Evil: 1")]
    [InlineData("a\"; dmarc=pass header.from=\"x")]
    [InlineData("a; dmarc=pass (")]
    [InlineData("\\")]
    [InlineData("ä\u0000")]
    public async Task Untrusted_text_cannot_escape_its_header_value(string text)
    {
        var report = await CheckAsync(Mail, "203.0.113.9", reversePath: text + "@example.com", helo: text);
        var field = Encoding.ASCII.GetString(report.Field.Span);
        Assert.All(field.Split("\r\n")[1..^1], x => Assert.StartsWith("\t", x, StringComparison.Ordinal));
        Assert.EndsWith("\r\n", field, StringComparison.Ordinal);
        var value = Encoding.ASCII.GetBytes(field["Authentication-Results:".Length..]);
        Assert.True(AuthenticationResults.TryParse(value, out var results));
        Assert.Equal(["spf", "spf", "dkim", "arc", "dmarc"], results.Results.Select(x => x.Method));
        Assert.Equal("fail", results.Results[^1].Result);
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-4406")]
    public async Task Sender_id_is_checked_when_it_is_wanted()
    {
        Assert.DoesNotContain((await CheckAsync(Mail)).Verdicts, x => x.Method == OriginMethod.SenderId);
        var report = await CheckAsync(Mail, options: new() { ChecksSenderId = true });
        Assert.Equal(OriginResult.Pass, report.Verdicts[^1].Code);
        Assert.EndsWith(
            "\tsender-id=pass header.from=ann@example.com\r\n", Encoding.ASCII.GetString(report.Field.Span),
            StringComparison.Ordinal);
    }

    /// <summary>
    /// Whatever bytes are changed, duplicated or dropped, the result is a report with a single valid header field.
    /// </summary>
    [Fact]
    public async Task Any_message_ends_in_a_report()
    {
        var seed = TestSeed.Get(8601);
        var random = new Random(seed);
        string[] messages = [.. SignedMessages.ByKind.Values];
        const string octets = "\0\t\r\n \"(),.:;<=>@\\a0\u00FC";
        for (var run = 0; run < 1500; run++)
        {
            var message = new StringBuilder(random.GetItems(messages, 1)[0]);
            for (var change = random.Next(1, 12); change > 0; change--)
            {
                var at = random.Next(message.Length - 1);
                _ = random.Next(3) switch
                {
                    0 => message.Remove(at, Math.Min(random.Next(1, 40), message.Length - at - 1)),
                    1 => message.Insert(at, octets[random.Next(octets.Length)]),
                    _ => message.Insert(at, message.ToString(at, Math.Min(60, message.Length - at))),
                };
            }

            var report = await CheckAsync(message.ToString(), options: new() { ChecksSenderId = true });
            var lines = Encoding.ASCII.GetString(report.Field.Span).Split("\r\n");
            Assert.True(lines[1..^1].All(x => x[0] == '\t') && lines[^1].Length == 0, $"seed {seed}, run {run}");
        }
    }

    [Fact]
    public async Task Each_verdict_is_counted()
    {
        var counted = new List<string>();
        var meters = _services.GetRequiredService<IMeterFactory>();
        using var listener = new MeterListener
        {
            // Other tests' threads call this too, possibly after this test has ended.
            InstrumentPublished = (x, y) =>
            {
                if (x.Meter.Scope == meters && x.Name == "mailcluster.origin.verdicts")
                {
                    y.EnableMeasurementEvents(x);
                }
            },
        };
        listener.SetMeasurementEventCallback<long>(
            (_, _, tags, _) => counted.Add($"{tags[0].Value}={tags[1].Value}"));
        listener.Start();
        await CheckAsync(Mail);
        Assert.Equal(["spf=none", "spf=pass", "dkim=none", "arc=none", "dmarc=pass"], counted);
    }

    private static Task NeverAsync(CancellationToken end) => new TaskCompletionSource().Task.WaitAsync(end);

    private static string Quoted(string value) => value.AsSpan().ContainsAny('/', '=') ? $"\"{value}\"" : value;

    private Task<OriginReport> CheckAsync(
        string message, string client = "192.0.2.1", OriginOptions? options = null,
        string reversePath = "ann@example.com", string helo = "mail.example.com") =>
        new OriginCheck(_zone, options ?? new(), new(_services.GetRequiredService<IMeterFactory>()), _time).CheckAsync(
            new(IPAddress.Parse(client), helo, reversePath, "mx.example.net"), new MemoryOctets(message), _stop)
            .AsTask();

    /// <summary>A manual clock that starts on the day on which the messages were signed.</summary>
    private sealed class HandTime : TimeProvider
    {
        private readonly List<(TimeSpan Due, Action Fire)> _timers = [];
        private TimeSpan _now;

        public override DateTimeOffset GetUtcNow() => new DateTimeOffset(2026, 12, 21, 12, 0, 0, TimeSpan.Zero) + _now;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            _timers.Add((_now + dueTime, () => callback(state)));
            return new Timer(_ => { }, null, Timeout.Infinite, Timeout.Infinite);
        }

        public void Pass(TimeSpan time)
        {
            _now += time;
            foreach (var timer in _timers.Where(x => x.Due <= _now).ToArray())
            {
                _timers.Remove(timer);
                timer.Fire();
            }
        }
    }
}
