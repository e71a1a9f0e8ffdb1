using System.Net;
using MailCluster.Remote.Origin;
using Xunit;

namespace MailCluster.Remote.Tests.SenderChecks;

public sealed class SpfCheckTests
{
    private readonly Zone _zone = new();

    [Theory]
    [InlineData("v=spf1 ip4:192.0.2.0/33 -all")]
    [InlineData("v=spf1 ip4:192.0.2 -all")]
    [InlineData("v=spf1 ip4:192.0.2.1/024 -all")]
    [InlineData("v=spf1 ip6:192.0.2.1 -all")]
    [InlineData("v=spf1 ip6:::1/129 -all")]
    [InlineData("v=spf1 all:example.com")]
    [InlineData("v=spf1 include -all")]
    [InlineData("v=spf1 include: -all")]
    [InlineData("v=spf1 include:example.org/24 -all")]
    [InlineData("v=spf1 exists -all")]
    [InlineData("v=spf1 a:museum -all")]
    [InlineData("v=spf1 a:example.1 -all")]
    [InlineData("v=spf1 a/33 -all")]
    [InlineData("v=spf1 a//129 -all")]
    [InlineData("v=spf1 a:%{d0}.example.com -all")]
    [InlineData("v=spf1 a:%{x}.example.com -all")]
    [InlineData("v=spf1 a:%{c}.example.com -all")]
    [InlineData("v=spf1 a:%a.example.com -all")]
    [InlineData("v=spf1 a:%{d -all")]
    [InlineData("v=spf1 exists:% -all")]
    [InlineData("v=spf1 -exists:%(ir).sbl.example.org")]
    [InlineData("v=spf1 moo -all")]
    [InlineData("v=spf1 =x -all")]
    [InlineData("v=spf1 redirect=a.example redirect=b.example")]
    [InlineData("v=spf1 exp=a.example exp=b.example")]
    [InlineData("v=spf1 redirect=")]
    [InlineData("v=spf1 x=%{ -all")]
    public async Task A_syntax_error_anywhere_voids_the_record(string record)
    {
        // The error counts even after a term that would match (RFC 7208 §4.6).
        _zone.Txt("example.com", record.Replace("v=spf1", "v=spf1 +ip4:192.0.2.1", StringComparison.Ordinal));
        Assert.Equal(OriginResult.PermError, (await CheckAsync()).Code);
    }

    [Theory]
    [InlineData("v=spf1", OriginResult.Neutral)]
    [InlineData("V=SPF1 -ALL", OriginResult.Fail)]
    [InlineData("v=spf1  ~all  ", OriginResult.SoftFail)]
    [InlineData("v=spf1 ?all", OriginResult.Neutral)]
    [InlineData("v=spf1 moo.1_x-y=%{d}/a -all", OriginResult.Fail)]
    [InlineData("v=spf1 ip4:192.0.2.1", OriginResult.Pass)]
    [InlineData("v=spf1 ip4:0.0.0.0/0", OriginResult.Pass)]
    [InlineData("v=spf1 ip6:::/0 -all", OriginResult.Fail)]
    [InlineData("v=spf1 a:%{d}/24//64 -all", OriginResult.Pass)]
    [InlineData("v=spf1 a//64 -all", OriginResult.Fail)]
    [InlineData("v=spf1 redirect=all.example.com ?all", OriginResult.Neutral)]
    [InlineData("v=spf1 redirect=all.example.com", OriginResult.Fail)]
    [InlineData("v=spf1 include:all.example.com ~all", OriginResult.SoftFail)]
    [InlineData("v=spf1 include:none.example.com ~all", OriginResult.PermError)]
    [InlineData("v=spf1 redirect=none.example.com", OriginResult.PermError)]
    [InlineData("v=spf1 include:silent.example.com ~all", OriginResult.TempError)]
    [InlineData("v=spf1 a:silent.example.com ~all", OriginResult.TempError)]
    [InlineData("v=spf10 -all", OriginResult.None)]
    [InlineData("v=spf1\t-all", OriginResult.None)]
    public async Task Each_record_gives_its_result(string record, OriginResult expected)
    {
        _zone.Txt("example.com", record).Host("example.com", "192.0.2.99").Txt("all.example.com", "v=spf1 -all");
        _zone.Silent.Add("silent.example.com");
        Assert.Equal(expected, (await CheckAsync()).Code);
    }

    [Fact]
    public async Task Two_records_are_a_permanent_error()
    {
        _zone.Txt("example.com", "v=spf1 +all", "something else", "v=spf1 -all");
        Assert.Equal(OriginResult.PermError, (await CheckAsync()).Code);
    }

    [Theory]
    [InlineData("nobody@localhost")]
    [InlineData("nobody@a..example.com")]
    [InlineData("nobody@[192.0.2.1]")]
    [InlineData("nobody@unknown.example.net")]
    public async Task A_domain_that_cannot_have_a_record_has_none(string sender) =>
        Assert.Equal(OriginResult.None, (await CheckAsync(sender)).Code);

    [Theory]
    [InlineData(10, OriginResult.Pass)]
    [InlineData(11, OriginResult.PermError)]
    public async Task At_most_ten_terms_may_query_dns(int terms, OriginResult expected)
    {
        _zone.Txt("example.com", "v=spf1" + string.Concat(Enumerable.Repeat(" a:other.example.com", terms - 1)) + " a")
            .Host("other.example.com", "203.0.113.1").Host("example.com", "192.0.2.1");
        Assert.Equal(expected, (await CheckAsync()).Code);
    }

    [Theory]
    [InlineData(2, OriginResult.Pass)]
    [InlineData(3, OriginResult.PermError)]
    public async Task At_most_two_void_lookups_are_allowed(int terms, OriginResult expected)
    {
        _zone.Txt("example.com", "v=spf1" + string.Concat(Enumerable.Repeat(" a:no.example.com", terms)) + " +all");
        Assert.Equal(expected, (await CheckAsync()).Code);
    }

    /// <summary>
    /// %{p} looks up the client's host names, which counts against the lookup limit (RFC 7208 §4.6.4).
    /// </summary>
    [Theory]
    [InlineData(8, OriginResult.Pass)]
    [InlineData(9, OriginResult.PermError)]
    public async Task The_macro_p_counts_as_a_term_that_asks_dns(int terms, OriginResult expected)
    {
        _zone.Txt(
                "example.com",
                "v=spf1" + string.Concat(Enumerable.Repeat(" a:other.example.com", terms)) + " exists:%{p}.example.org")
            .Ptr("192.0.2.1", "h.example.com").Host("h.example.com", "192.0.2.1")
            .Host("other.example.com", "203.0.113.1").Host("h.example.com.example.org", "127.0.0.2");
        Assert.Equal(expected, (await CheckAsync()).Code);
    }

    /// <summary>The client's host names are looked up only once, however many terms need them.</summary>
    [Theory]
    [InlineData("ptr a:no.example.com", OriginResult.Pass)]
    [InlineData("ptr ptr ptr ptr", OriginResult.Pass)]
    [InlineData("ptr a:no.example.com a:no.example.com", OriginResult.PermError)]
    public async Task A_client_without_a_PTR_record_counts_as_a_void_lookup(string terms, OriginResult expected)
    {
        _zone.Txt("example.com", $"v=spf1 {terms} +all");
        Assert.Equal(expected, (await CheckAsync()).Code);
    }

    [Fact]
    public async Task Endless_includes_end_at_the_limit()
    {
        _zone.Txt("example.com", "v=spf1 include:example.com include:example.com -all");
        Assert.Equal(OriginResult.PermError, (await CheckAsync()).Code);
        Assert.Equal(11, _zone.Questions.Count);
    }

    [Theory]
    [InlineData(10, OriginResult.Fail)]
    [InlineData(11, OriginResult.PermError)]
    public async Task At_most_ten_mx_hosts_are_queried(int hosts, OriginResult expected)
    {
        _zone.Txt("example.com", "v=spf1 mx -all")
            .Mx("example.com", [.. Enumerable.Range(0, hosts).Select(x => $"mx{x}.example.com")]);
        for (var i = 0; i < hosts; i++)
        {
            _zone.Host($"mx{i}.example.com", "203.0.113.1");
        }

        Assert.Equal(expected, (await CheckAsync()).Code);
    }

    [Fact]
    public async Task Only_ten_PTR_names_are_considered()
    {
        _zone.Txt("example.com", "v=spf1 ptr -all")
            .Ptr("192.0.2.1", [.. Enumerable.Range(0, 50).Select(x => $"h{x}.example.net"), "h.example.com"])
            .Host("h.example.com", "192.0.2.1");
        Assert.Equal(OriginResult.Fail, (await CheckAsync()).Code);
        Assert.Equal(10, _zone.Questions.Count(x => x.StartsWith("A ", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_fail_includes_the_explanation_of_the_domain()
    {
        _zone.Txt("example.com", "v=spf1 -all exp=why.%{d}")
            .Txt("why.example.com", "%{i} (%{p}) is no host of %{o}, says %{r} at %{t}");
        var verdict = await CheckAsync();
        Assert.Equal("192.0.2.1 (unknown) is no host of example.com, says mx.example.net at 0", verdict.Explanation);
        Assert.Equal("-all", verdict.Reason);
    }

    /// <summary>The explanation goes into an SMTP reply, so it must be one line of US-ASCII (RFC 7208 §6.2).</summary>
    [Theory]
    [InlineData("someone@example.com", "See http://%{d}/why.html?s=%{S}&i=%{I}",
        "See http://example.com/why.html?s=someone%40example.com&i=192.0.2.1")]
    [InlineData("someone@example.com", "No.\r\n250 Yes.", null)]
    [InlineData("someone@example.com", "N\u00F6", null)]
    [InlineData("j\u00F6rg@example.com", "%{s} is nobody", null)]
    [InlineData("j\u00F6rg@example.com", "%{L} is nobody", "j%C3%B6rg is nobody")]
    [InlineData("a@b\u00FCcher.example", "%{s} is nobody", "a@xn--bcher-kva.example is nobody")]
    public async Task An_explanation_that_is_invalid_in_a_reply_is_omitted(string sender, string text, string? expected)
    {
        _zone.Txt("example.com", "v=spf1 -all exp=why.example.com").Txt("why.example.com", text)
            .Txt("xn--bcher-kva.example", "v=spf1 -all exp=why.example.com");
        var verdict = await CheckAsync(sender);
        Assert.Equal((OriginResult.Fail, expected), (verdict.Code, verdict.Explanation));
    }

    /// <summary>A non-ASCII local part is not a DNS label. The "xn--" encoding applies only to domains.</summary>
    [Theory]
    [InlineData("exists:%{l}.example.org -all", OriginResult.Fail)]
    [InlineData("include:%{l}.example.org ~all", OriginResult.SoftFail)]
    [InlineData("exists:%{o}.example.org -all", OriginResult.Pass)]
    public async Task A_local_part_beyond_ascii_matches_no_term(string terms, OriginResult expected)
    {
        _zone.Txt("example.com", "v=spf1 " + terms).Host("xn--jrg-sna.example.org", "127.0.0.2")
            .Txt("xn--jrg-sna.example.org", "v=spf1 +all").Host("example.com.example.org", "127.0.0.2");
        Assert.Equal(expected, (await CheckAsync("j\u00F6rg@example.com")).Code);
    }

    [Fact]
    public async Task A_mapped_address_is_an_ipv4_address()
    {
        _zone.Txt("example.com", "v=spf1 ip4:192.0.2.0/24 -all");
        Assert.Equal(OriginResult.Pass, (await CheckAsync(client: "::ffff:192.0.2.1")).Code);
    }

    [Fact]
    public async Task The_null_reverse_path_is_the_postmaster_of_helo()
    {
        _zone.Txt("helo.example.net", "v=spf1 exists:%{l}.%{o} -all").Host("postmaster.helo.example.net", "127.0.0.1");
        var verdict = await CheckAsync("");
        Assert.Equal((OriginResult.Pass, "helo.example.net"), (verdict.Code, verdict.Domain));
    }

    [Theory]
    [InlineData("%{l}%{s}%{h}")]
    [InlineData("a")]
    [InlineData(" ip4:203.0.113.7")]
    [InlineData("%")]
    public async Task A_record_of_64_kib_ends_in_a_verdict(string part)
    {
        var terms = string.Concat(Enumerable.Repeat(part, 65_000 / part.Length));
        _zone.Txt("example.com", "v=spf1 exists:x" + terms + ".%{d} -all");
        var verdict = await CheckAsync(new string('x', 200) + "@example.com");
        Assert.Contains(verdict.Code, new[] { OriginResult.PermError, OriginResult.Fail });
    }

    /// <summary>Any combination of terms must give a verdict within the limits, and never an exception.</summary>
    [Fact]
    public async Task Any_mixture_of_terms_stays_within_the_limits()
    {
        string[] parts =
        [
            "a", "mx", "ptr", "all", "include:", "exists:", "redirect=", "ip4:", "ip6:", "exp=", "%{d}", "%{ir}",
            "%{p}", "%{", "}", "/", "//", "24", ".", "example.com", "b.example.com", "192.0.2.1", "::", " ",
            " ", " ", "-",
        ];
        var seed = TestSeed.Get(7208);
        var random = new Random(seed);
        for (var run = 0; run < 3000; run++)
        {
            var zone = new Zone().Mx("example.com", "b.example.com").Host("b.example.com", "192.0.2.7");
            foreach (var name in new[] { "example.com", "b.example.com" })
            {
                zone.Txt(name, "v=spf1 " + string.Concat(random.GetItems(parts, random.Next(12))));
            }

            var verdict = await new SpfCheck(zone, TimeProvider.System).CheckAsync(
                SpfQuestion.OfMailFrom(IPAddress.Parse("192.0.2.1"), "a@example.com", "h.example", "us.example"),
                TestContext.Current.CancellationToken);
            Assert.True(verdict.Code != OriginResult.Policy && zone.Questions.Count <= 125, $"seed {seed}, run {run}");
        }
    }

    private ValueTask<SpfVerdict> CheckAsync(string sender = "someone@example.com", string client = "192.0.2.1") =>
        new SpfCheck(_zone, new EpochTime()).CheckAsync(
            SpfQuestion.OfMailFrom(IPAddress.Parse(client), sender, "helo.example.net", "mx.example.net"),
            TestContext.Current.CancellationToken);

    private sealed class EpochTime : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch;
    }
}
