using System.Net;
using System.Net.Sockets;
using MailCluster.Remote.Dns;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Remote.Tests.Dns;

public sealed class DnsLookupTests : IAsyncDisposable
{
    /// <summary>
    /// A timeout that is long enough for a busy machine. It is used only with servers that will answer.
    /// </summary>
    private static readonly TimeSpan Patient = TimeSpan.FromSeconds(60);

    /// <summary>The timeout for servers that never answer.</summary>
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(50);

    private readonly LoopbackDns _dns = new();
    private readonly MovedTime _time = new();
    private readonly Measured _measured = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        await _dns.DisposeAsync();
        _measured.Dispose();
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-1035")]
    [Trait("Requirement", "EX07-RFC-2782")]
    public async Task Each_type_of_record_is_read()
    {
        _dns.AddExchanger("example.test", 10, "MX.xn--bcher-kva.test");
        _dns.Add("example.test", "192.0.2.1", "2001:db8::1");
        _dns.AddText("example.test", "v=spf1 ", "-all");
        _dns.AddTlsa("_25._tcp.example.test", 3, 1, 1, [1, 2, 3]);
        _dns.AddPointer("192.0.2.1", "mx.example.test");
        _dns.AddService("_imaps._tcp.example.test", 5, 300, 993, "Mail.example.test");
        var lookup = Lookup();

        var exchangers = await lookup.ExchangersAsync("Example.test.", Stop);
        var v4 = await lookup.AddressesAsync("example.test", AddressFamily.InterNetwork, Stop);
        var v6 = await lookup.AddressesAsync("example.test", AddressFamily.InterNetworkV6, Stop);
        var texts = await lookup.TextsAsync("example.test", Stop);
        var tlsas = await lookup.TlsasAsync("_25._tcp.example.test", Stop);
        var names = await lookup.NamesAsync(IPAddress.Parse("::ffff:192.0.2.1"), Stop);
        var services = await lookup.ServicesAsync("_imaps._tcp.example.test", Stop);

        Assert.Equal([new MailExchanger(10, "mx.xn--bcher-kva.test")], exchangers.Records);
        Assert.Equal("192.0.2.1", Assert.Single(v4.Records).ToString());
        Assert.Equal("2001:db8::1", Assert.Single(v6.Records).ToString());
        Assert.Equal(["v=spf1 -all"], texts.Records);
        var tlsa = Assert.Single(tlsas.Records);
        Assert.Equal((3, 1, 1), (tlsa.Usage, tlsa.Selector, tlsa.MatchingType));
        Assert.Equal([1, 2, 3], tlsa.Association.ToArray());
        Assert.Equal(["mx.example.test"], names.Records);
        Assert.Equal([new ServiceHost(5, 300, 993, "mail.example.test")], services.Records);
        Assert.Equal(1, _measured["mailcluster.dns.lookups mx found"]);
    }

    [Fact]
    public async Task Names_that_do_not_exist_differ_from_names_without_records()
    {
        _dns.Add("example.test", "192.0.2.1");
        var lookup = Lookup();

        Assert.Equal(DnsStatus.NoRecords, (await lookup.ExchangersAsync("example.test", Stop)).Status);
        Assert.Equal(DnsStatus.NoSuchName, (await lookup.ExchangersAsync("other.test", Stop)).Status);
    }

    [Theory]
    [InlineData("xn--bcher-kva.test")]
    [InlineData("xn--strae-oqa.test")]
    [InlineData("xn--a.test")]
    [InlineData("xn--ls8h.test")]
    public async Task Names_with_A_labels_stay_as_they_are(string name)
    {
        _dns.AddExchanger(name, 10, "mx." + name);
        _dns.AddAlias("www.test", name);

        var exchangers = await Lookup().ExchangersAsync(name, Stop);
        var alias = await Lookup().ExchangersAsync("www.test", Stop);

        Assert.Equal([new MailExchanger(10, "mx." + name)], exchangers.Records);
        Assert.Equal([new MailExchanger(10, "mx." + name)], alias.Records);
    }

    [Theory]
    [InlineData("")]
    [InlineData("a..test")]
    [InlineData("with space.test")]
    [InlineData("b\u00fccher.test")]
    public async Task An_invalid_name_is_never_queried(string name)
    {
        var answer = await Lookup().ExchangersAsync(name, Stop);

        Assert.Equal(DnsStatus.NoSuchName, answer.Status);
        Assert.Equal(0, _measured["mailcluster.dns.lookups mx no_such_name"]);
    }

    [Theory]
    [InlineData(DnsFault.ServerFailure, 2)]
    [InlineData(DnsFault.Refused, 2)]
    [InlineData(DnsFault.WrongId, 2)]
    [InlineData(DnsFault.Silent, 2)]
    public async Task An_unresponsive_server_is_retried_as_configured(DnsFault fault, int tries)
    {
        _dns.Add("example.test", "192.0.2.1");
        _dns.SetFault("example.test", fault);
        var lookup = Lookup(new DnsOptions { Tries = tries, Timeout = fault == DnsFault.Silent ? Short : Patient });

        var answer = await lookup.AddressesAsync("example.test", AddressFamily.InterNetwork, Stop);

        Assert.Equal(DnsStatus.Unavailable, answer.Status);
        Assert.Equal(tries, _dns.Questions("example.test", DnsRecordType.A));
        Assert.Equal(1, _measured["mailcluster.dns.lookups a unavailable"]);
    }

    [Fact]
    public async Task A_malformed_response_is_not_an_answer()
    {
        _dns.SetFault("example.test", DnsFault.Garbage);

        var answer = await Lookup().ExchangersAsync("example.test", Stop);

        Assert.Equal(DnsStatus.Unavailable, answer.Status);
    }

    [Fact]
    public async Task The_next_server_is_asked_when_one_fails_but_not_after_an_answer()
    {
        await using var second = new LoopbackDns();
        _dns.SetFault("example.test", DnsFault.ServerFailure);
        second.Add("example.test", "192.0.2.1");
        second.Add("other.test", "192.0.2.1");
        var lookup = Lookup(new DnsOptions { Servers = [_dns.EndPoint, second.EndPoint], Timeout = Patient });

        var found = await lookup.AddressesAsync("example.test", AddressFamily.InterNetwork, Stop);
        var other = await lookup.AddressesAsync("other.test", AddressFamily.InterNetwork, Stop);

        Assert.Equal(DnsStatus.Found, found.Status);
        Assert.Equal(DnsStatus.NoSuchName, other.Status);
        Assert.Equal(0, second.Questions("other.test", DnsRecordType.A));
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-1035")]
    public async Task A_truncated_answer_is_asked_for_again_by_tcp()
    {
        _dns.Add("example.test", "192.0.2.1");
        _dns.SetFault("example.test", DnsFault.TruncatedOverUdp);

        var answer = await Lookup().AddressesAsync("example.test", AddressFamily.InterNetwork, Stop);

        Assert.Equal(DnsStatus.Found, answer.Status);
        Assert.Equal(2, _dns.Questions("example.test", DnsRecordType.A));
    }

    [Fact]
    public async Task With_tcp_only_a_truncating_server_is_asked_once()
    {
        _dns.Add("example.test", "192.0.2.1");
        _dns.SetFault("example.test", DnsFault.TruncatedOverUdp);
        var lookup = Lookup(new DnsOptions { IsTcpOnly = true, Timeout = Patient });

        var answer = await lookup.AddressesAsync("example.test", AddressFamily.InterNetwork, Stop);

        Assert.Equal(DnsStatus.Found, answer.Status);
        Assert.Equal(1, _dns.Questions("example.test", DnsRecordType.A));
    }

    [Fact]
    public async Task Edns_lets_longer_answers_come_by_udp()
    {
        _dns.AddText("example.test", new string('x', 250), new string('y', 250), new string('z', 250));

        var answer = await Lookup().TextsAsync("example.test", Stop);

        Assert.Equal(750, Assert.Single(answer.Records).Length);
        Assert.Equal(1, _dns.Questions("example.test", DnsRecordType.Txt));
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-2181")]
    public async Task CNAMEs_are_followed_and_a_missing_target_is_NXDOMAIN()
    {
        _dns.AddAlias("www.test", "host.test");
        _dns.Add("host.test", "192.0.2.1");
        _dns.AddAlias("dangling.test", "gone.test");
        var lookup = Lookup();

        var found = await lookup.AddressesAsync("www.test", AddressFamily.InterNetwork, Stop);
        var gone = await lookup.AddressesAsync("dangling.test", AddressFamily.InterNetwork, Stop);

        Assert.Equal("192.0.2.1", Assert.Single(found.Records).ToString());
        Assert.Equal(DnsStatus.NoSuchName, gone.Status);
    }

    [Fact]
    public async Task A_CNAME_loop_gives_an_indeterminate_result()
    {
        _dns.AddAlias("a.test", "b.test");
        _dns.AddAlias("b.test", "a.test");

        var answer = await Lookup().AddressesAsync("a.test", AddressFamily.InterNetwork, Stop);

        Assert.Equal(DnsStatus.Unavailable, answer.Status);
        Assert.Equal(1, _dns.Questions("a.test", DnsRecordType.A));
    }

    [Theory]
    [InlineData(DnsTrust.Loopback, true)]
    [InlineData(DnsTrust.Always, true)]
    [InlineData(DnsTrust.Never, false)]
    public async Task The_authentic_bit_counts_only_from_trusted_servers(DnsTrust trust, bool expected)
    {
        _dns.Add("signed.test", "192.0.2.1");
        _dns.SetAuthentic("signed.test");
        _dns.Add("plain.test", "192.0.2.1");
        var lookup = Lookup(new DnsOptions { Trust = trust, Timeout = Patient });

        var signed = await lookup.AddressesAsync("signed.test", AddressFamily.InterNetwork, Stop);
        var plain = await lookup.AddressesAsync("plain.test", AddressFamily.InterNetwork, Stop);

        Assert.Equal(expected, signed.IsAuthentic);
        Assert.False(plain.IsAuthentic);
    }

    [Theory]
    [InlineData(0u, 10)]
    [InlineData(60u, 60)]
    [InlineData(0x7FFFFFFFu, 86_400)]
    [InlineData(0xFFFFFFFFu, 10)]
    [Trait("Requirement", "EX07-RFC-2181")]
    [Trait("Requirement", "EX07-RFC-1035")]
    public async Task Answers_are_cached_for_their_TTL_within_bounds(uint lifetime, int seconds)
    {
        _dns.Add("example.test", "192.0.2.1");
        _dns.SetLifetime("example.test", lifetime);
        var lookup = Lookup();

        var first = await lookup.AddressesAsync("example.test", AddressFamily.InterNetwork, Stop);
        _time.Move(TimeSpan.FromSeconds(seconds - 1));
        var kept = await lookup.AddressesAsync("example.test", AddressFamily.InterNetwork, Stop);
        var before = _dns.Questions("example.test", DnsRecordType.A);
        _time.Move(TimeSpan.FromSeconds(1));
        await lookup.AddressesAsync("example.test", AddressFamily.InterNetwork, Stop);

        Assert.Equal(TimeSpan.FromSeconds(seconds), first.Lifetime);
        Assert.Equal(TimeSpan.FromSeconds(1), kept.Lifetime);
        Assert.Equal((1, 2), (before, _dns.Questions("example.test", DnsRecordType.A)));
        Assert.Equal(1, _measured["mailcluster.dns.lookups a cached"]);
    }

    [Fact]
    public async Task Negative_answers_are_cached_briefly()
    {
        _dns.SetLifetime("other.test", 86_400);
        var lookup = Lookup();

        var answer = await lookup.ExchangersAsync("other.test", Stop);
        await lookup.ExchangersAsync("other.test", Stop);

        Assert.Equal(TimeSpan.FromMinutes(15), answer.Lifetime);
        Assert.Equal(1, _dns.Questions("other.test", DnsRecordType.Mx));
    }

    [Fact]
    public async Task A_failure_is_cached_only_for_seconds()
    {
        _dns.AddExchanger("example.test", 10, "mx.example.test");
        _dns.SetFault("example.test", DnsFault.ServerFailure);
        var lookup = Lookup();

        var failed = await lookup.ExchangersAsync("example.test", Stop);
        _dns.SetFault("example.test", DnsFault.None);
        var kept = await lookup.ExchangersAsync("example.test", Stop);
        _time.Move(TimeSpan.FromSeconds(5));
        var found = await lookup.ExchangersAsync("example.test", Stop);

        Assert.Equal([DnsStatus.Unavailable, DnsStatus.Unavailable, DnsStatus.Found],
            [failed.Status, kept.Status, found.Status]);
    }

    [Fact]
    public async Task A_full_cache_evicts_unused_answers()
    {
        _dns.Add("used.test", "192.0.2.1");
        var lookup = Lookup(new DnsOptions { AnswersMax = 4, Timeout = Patient });

        for (var i = 0; i < 10; i++)
        {
            await lookup.AddressesAsync("used.test", AddressFamily.InterNetwork, Stop);
            await lookup.AddressesAsync($"n{i}.test", AddressFamily.InterNetwork, Stop);
        }

        await lookup.AddressesAsync("n0.test", AddressFamily.InterNetwork, Stop);
        Assert.Equal(1, _dns.Questions("used.test", DnsRecordType.A));
        Assert.Equal(2, _dns.Questions("n0.test", DnsRecordType.A));
    }

    [Fact]
    public async Task A_cancelled_lookup_ends_and_leaves_no_state()
    {
        var answerable = new TaskCompletionSource();
        _dns.Add("example.test", "192.0.2.1");
        _dns.HoldUntil("example.test", answerable.Task);
        var lookup = Lookup();
        using var given = new CancellationTokenSource();

        var waiting = lookup.AddressesAsync("example.test", AddressFamily.InterNetwork, given.Token).AsTask();
        await given.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        answerable.SetResult();
        var answer = await lookup.AddressesAsync("example.test", AddressFamily.InterNetwork, Stop);

        Assert.Equal(DnsStatus.Found, answer.Status);
    }

    [Fact]
    public async Task An_answer_that_comes_late_counts_and_holds_no_other_lookup_up()
    {
        var answerable = new TaskCompletionSource();
        _dns.Add("slow.test", "192.0.2.1");
        _dns.Add("quick.test", "192.0.2.2");
        _dns.HoldUntil("slow.test", answerable.Task);
        var lookup = Lookup();

        var slow = lookup.AddressesAsync("slow.test", AddressFamily.InterNetwork, Stop).AsTask();
        var quick = await lookup.AddressesAsync("quick.test", AddressFamily.InterNetwork, Stop);
        Assert.False(slow.IsCompleted);
        answerable.SetResult();

        Assert.Equal([IPAddress.Parse("192.0.2.2")], quick.Records);
        Assert.Equal([IPAddress.Parse("192.0.2.1")], (await slow).Records);
    }

    [Fact]
    public async Task An_answer_after_the_timeout_fails_temporarily_and_matches_no_other_query()
    {
        var answerable = new TaskCompletionSource();
        _dns.Add("slow.test", "192.0.2.1");
        _dns.Add("next.test", "192.0.2.2");
        _dns.HoldUntil("slow.test", answerable.Task);
        var lookup = Lookup(new DnsOptions { Timeout = TimeSpan.FromSeconds(0.5) });

        var late = await lookup.AddressesAsync("slow.test", AddressFamily.InterNetwork, Stop);
        answerable.SetResult();
        _time.Move(TimeSpan.FromSeconds(5));
        var next = await lookup.AddressesAsync("next.test", AddressFamily.InterNetwork, Stop);
        var again = await lookup.AddressesAsync("slow.test", AddressFamily.InterNetwork, Stop);

        Assert.Equal(DnsStatus.Unavailable, late.Status);
        Assert.Equal([IPAddress.Parse("192.0.2.2")], next.Records);
        Assert.Equal([IPAddress.Parse("192.0.2.1")], again.Records);
    }

    /// <summary>Only reads the list of servers, and sends no query to them.</summary>
    [Fact]
    public void System_resolvers_come_only_from_resolv_conf()
    {
        const string File = "/etc/resolv.conf";
        var expected = (System.IO.File.Exists(File) ? System.IO.File.ReadAllLines(File) : [])
            .Select(static line => line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
            .Where(static words => words is ["nameserver", _, ..])
            .Select(static words => new IPEndPoint(IPAddress.Parse(words[1]), 53))
            .Take(3);

        Assert.Equal(expected, DnsLookup.SystemServers());
    }

    [Theory]
    [InlineData("ann+news._spf.test")]
    [InlineData("bounce-bob=example.test._spf.test")]
    [InlineData("ann@xn--bcher-kva.test._spf.test")]
    [InlineData("-a:b/c%20-.test")]
    [InlineData("two words;\"(quoted)\"$\\032.test")]
    public async Task A_name_may_contain_any_printable_character(string name)
    {
        _dns.Add(name, "192.0.2.1");
        _dns.AddAlias("alias.test", name);

        foreach (var asked in (string[])[name, "alias.test"])
        {
            var answer = await Lookup().AddressesAsync(asked, AddressFamily.InterNetwork, Stop);
            Assert.Equal("192.0.2.1", Assert.Single(answer.Records).ToString());
        }
    }

    private DnsLookup Lookup(DnsOptions? options = null)
    {
        options ??= new DnsOptions { Timeout = Patient };
        var servers = options.Servers.IsEmpty ? [_dns.EndPoint] : options.Servers;
        return new DnsLookup(options with { Servers = servers }, _measured.Dns, _time);
    }
}
