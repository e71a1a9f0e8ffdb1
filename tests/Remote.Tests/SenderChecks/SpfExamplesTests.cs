using System.Net;
using MailCluster.Remote.Origin;
using MailCluster.Remote.SenderChecks;
using Xunit;

namespace MailCluster.Remote.Tests.SenderChecks;

/// <summary>Tests the examples in RFC 7208 appendix A and §7.4.</summary>
public sealed class SpfExamplesTests
{
    [Theory]
    [InlineData("v=spf1 +all", "192.0.2.129 203.0.113.9", "")]
    [InlineData("v=spf1 a -all", "192.0.2.10 192.0.2.11", "192.0.2.65 192.0.2.129")]
    [InlineData("v=spf1 a:example.org -all", "", "192.0.2.10 192.0.2.140")]
    [InlineData("v=spf1 mx -all", "192.0.2.129 192.0.2.130", "192.0.2.10 192.0.2.140")]
    [InlineData("v=spf1 mx:example.org -all", "192.0.2.140", "192.0.2.129")]
    [InlineData("v=spf1 mx mx:example.org -all", "192.0.2.129 192.0.2.130 192.0.2.140", "192.0.2.10")]
    [InlineData(
        "v=spf1 mx/30 mx:example.org/30 -all", "192.0.2.128 192.0.2.131 192.0.2.140 192.0.2.143",
        "192.0.2.132 192.0.2.139")]
    [InlineData("v=spf1 ptr -all", "192.0.2.10 192.0.2.65 192.0.2.129", "192.0.2.140 10.0.0.4")]
    [InlineData("v=spf1 ip4:192.0.2.128/28 -all", "192.0.2.129 192.0.2.140", "192.0.2.65")]
    public async Task Simple_examples_pass_and_fail_as_the_appendix_says(string record, string pass, string fail)
    {
        var spf = new SpfCheck(ExampleZone().Txt("example.com", record), TimeProvider.System);
        foreach (var (addresses, result) in new[] { (pass, OriginResult.Pass), (fail, OriginResult.Fail) })
        {
            foreach (var address in addresses.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            {
                Assert.Equal(result, (await CheckAsync(spf, address, "someone@example.com")).Code);
            }
        }
    }

    [Theory]
    [InlineData("192.0.2.10", OriginResult.Pass)]
    [InlineData("192.0.2.66", OriginResult.Fail)]
    [InlineData("198.51.100.7", OriginResult.Pass)]
    public async Task Several_domains_share_one_policy(string client, OriginResult expected)
    {
        var zone = ExampleZone().Txt("example.com", "v=spf1 a -all").Txt("example.net", "v=spf1 ip4:198.51.100.7 -all")
            .Txt("example.org", "v=spf1 include:example.com include:example.net -all")
            .Txt("la.example.org", "v=spf1 redirect=example.org");
        var verdict = await CheckAsync(new(zone, TimeProvider.System), client, "someone@la.example.org");
        Assert.Equal(expected, verdict.Code);
    }

    [Theory]
    [InlineData("mary+list@example.com", "203.0.113.1", OriginResult.Pass)]
    [InlineData("joel@example.com", "192.168.15.15", OriginResult.Pass)]
    [InlineData("joel@example.com", "192.168.15.17", OriginResult.Fail)]
    [InlineData("ann@example.com", "203.0.113.1", OriginResult.Fail)]
    [InlineData("ann@example.com", "192.0.2.130", OriginResult.Pass)]
    public async Task Users_have_hosts_of_their_own_through_macros(string sender, string client, OriginResult expected)
    {
        var zone = ExampleZone()
            .Txt("example.com", "v=spf1 mx include:mobile-users._spf.%{d} include:remote-users._spf.%{d} -all")
            .Txt("mobile-users._spf.example.com", "v=spf1 exists:%{l1r+}.%{d}")
            .Txt("remote-users._spf.example.com", "v=spf1 exists:%{ir}.%{l1r+}.%{d}")
            .Host("mary.mobile-users._spf.example.com", "127.0.0.2")
            .Host("15.15.168.192.joel.remote-users._spf.example.com", "127.0.0.2");
        Assert.Equal(expected, (await CheckAsync(new(zone, TimeProvider.System), client, sender)).Code);
    }

    /// <summary>The address must be in a range, and its host name must be in a domain (appendix A.4).</summary>
    [Theory]
    [InlineData("192.0.2.7", OriginResult.Pass)]
    [InlineData("192.0.2.65", OriginResult.Fail)]
    [InlineData("198.51.100.7", OriginResult.Fail)]
    public async Task Several_requirements_hold_at_once(string client, OriginResult expected)
    {
        var zone = ExampleZone()
            .Txt("example.com", "v=spf1 -include:ip4._spf.%{d} -include:ptr._spf.%{d} +all")
            .Txt("ip4._spf.example.com", "v=spf1 -ip4:192.0.2.0/24 +all")
            .Txt("ptr._spf.example.com", "v=spf1 -ptr +all");
        foreach (var address in new[] { "192.0.2.7", "198.51.100.7" })
        {
            zone.Ptr(address, "h.ptr._spf.example.com").Host("h.ptr._spf.example.com", address);
        }

        Assert.Equal(expected, (await CheckAsync(new(zone, TimeProvider.System), client, "a@example.com")).Code);
    }

    [Theory]
    [InlineData("%{s}", "strong-bad@email.example.com")]
    [InlineData("%{o}", "email.example.com")]
    [InlineData("%{d}", "email.example.com")]
    [InlineData("%{d4}", "email.example.com")]
    [InlineData("%{d3}", "email.example.com")]
    [InlineData("%{d2}", "example.com")]
    [InlineData("%{d1}", "com")]
    [InlineData("%{dr}", "com.example.email")]
    [InlineData("%{d2r}", "example.email")]
    [InlineData("%{l}", "strong-bad")]
    [InlineData("%{l-}", "strong.bad")]
    [InlineData("%{lr}", "strong-bad")]
    [InlineData("%{lr-}", "bad.strong")]
    [InlineData("%{l1r-}", "strong")]
    [InlineData("%{ir}.%{v}._spf.%{d2}", "3.2.0.192.in-addr._spf.example.com")]
    [InlineData("%{lr-}.lp._spf.%{d2}", "bad.strong.lp._spf.example.com")]
    [InlineData("%{lr-}.lp.%{ir}.%{v}._spf.%{d2}", "bad.strong.lp.3.2.0.192.in-addr._spf.example.com")]
    [InlineData("%{ir}.%{v}.%{l1r-}.lp._spf.%{d2}", "3.2.0.192.in-addr.strong.lp._spf.example.com")]
    [InlineData("%{d2}.trusted-domains.example.net", "example.com.trusted-domains.example.net")]
    [InlineData("%%%_%-%{S}", "% %20strong-bad%40email.example.com")]
    public void Macros_expand_as_the_examples_do(string text, string expected) =>
        Assert.Equal(expected, SpfMacros.Expand(text, Values("192.0.2.3"), isExplanation: false));

    [Fact]
    public void An_ipv6_address_expands_digit_by_digit() =>
        Assert.Equal(
            "1.0.b.c.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2.ip6._spf.example.com",
            SpfMacros.Expand("%{ir}.%{v}._spf.%{d2}", Values("2001:db8::cb01"), isExplanation: false));

    private static SpfMacroValues Values(string client) => new(
        "strong-bad@email.example.com", "email.example.com", IPAddress.Parse(client), "mx.example.org",
        "mx.example.org", "mx.example.net", DateTimeOffset.UnixEpoch);

    private static ValueTask<SpfVerdict> CheckAsync(SpfCheck spf, string client, string sender) => spf.CheckAsync(
        SpfQuestion.OfMailFrom(IPAddress.Parse(client), sender, "mx.example.org", "mx.example.net"),
        TestContext.Current.CancellationToken);

    private static Zone ExampleZone() => new Zone()
        .Mx("example.com", "mail-a.example.com", "mail-b.example.com").Host("example.com", "192.0.2.10", "192.0.2.11")
        .Host("amy.example.com", "192.0.2.65").Host("bob.example.com", "192.0.2.66")
        .Host("mail-a.example.com", "192.0.2.129").Host("mail-b.example.com", "192.0.2.130")
        .Mx("example.org", "mail-c.example.org").Host("mail-c.example.org", "192.0.2.140")
        .Ptr("192.0.2.10", "example.com").Ptr("192.0.2.11", "example.com").Ptr("192.0.2.65", "amy.example.com")
        .Ptr("192.0.2.66", "bob.example.com").Ptr("192.0.2.129", "mail-a.example.com")
        .Ptr("192.0.2.130", "mail-b.example.com").Ptr("192.0.2.140", "mail-c.example.org")
        .Ptr("10.0.0.4", "bob.example.com");
}
