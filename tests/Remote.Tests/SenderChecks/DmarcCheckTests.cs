using System.Collections.Immutable;
using MailCluster.Remote.Origin;
using Xunit;

namespace MailCluster.Remote.Tests.SenderChecks;

/// <summary>Tests DMARC evaluation (RFC 9989).</summary>
public sealed class DmarcCheckTests
{
    private readonly Zone _zone = new();

    [Theory]
    [InlineData("example.com", "p=reject", DmarcRequest.Reject)]
    [InlineData("example.com", "p=reject; sp=none", DmarcRequest.Reject)]
    [InlineData("a.example.com", "p=reject", DmarcRequest.Reject)]
    [InlineData("a.example.com", "p=reject; sp=none", DmarcRequest.Nothing)]
    [InlineData("a.example.com", "p=none; sp=quarantine; np=reject", DmarcRequest.Quarantine)]
    [InlineData("no.example.com", "p=none; sp=quarantine; np=reject", DmarcRequest.Reject)]
    [InlineData("no.example.com", "p=none; sp=quarantine", DmarcRequest.Quarantine)]
    [InlineData("example.com", "p=reject; t=y", DmarcRequest.Quarantine)]
    [InlineData("example.com", "p=quarantine; t=y", DmarcRequest.Nothing)]
    [InlineData("example.com", " P = REJECT ; pct=0; moo; =", DmarcRequest.Reject)]
    [InlineData("example.com", "", DmarcRequest.Nothing)]
    [InlineData("a.example.com", "sp=reject", DmarcRequest.Nothing)]
    [InlineData("example.com", "p=moo; rua=mailto:a@example.com", DmarcRequest.Nothing)]
    [InlineData("example.com", "p=moo; rua=moo, mailto:a@example.com!10m", DmarcRequest.Nothing)]
    [InlineData("a.example.com", "p=reject; sp=moo; rua=mailto:a@example.com", DmarcRequest.Nothing)]
    public async Task A_fail_carries_the_policy_of_the_record(string author, string tags, DmarcRequest expected)
    {
        _zone.Txt("_dmarc.example.com", "v=DMARC1; " + tags).Host("a.example.com", "192.0.2.1");
        var verdict = await CheckAsync(author);
        Assert.Equal((OriginResult.Fail, expected), (verdict.Code, verdict.Request));
    }

    /// <summary>A domain exists if it has records of any type, or subdomains (§3.2.13).</summary>
    [Theory]
    [InlineData("texts.example.com", DmarcRequest.Quarantine)]
    [InlineData("below.example.com", DmarcRequest.Quarantine)]
    [InlineData("no.example.com", DmarcRequest.Reject)]
    public async Task Only_NXDOMAIN_counts_as_a_nonexistent_domain(string author, DmarcRequest expected)
    {
        _zone.Txt("_dmarc.example.com", "v=DMARC1; p=none; sp=quarantine; np=reject").Txt("texts.example.com", "moo")
            .Txt("a.below.example.com", "moo");
        Assert.Equal(expected, (await CheckAsync(author)).Request);
    }

    [Theory]
    [InlineData("p=moo")]
    [InlineData("p=reject; sp=moo")]
    [InlineData("p=reject; np=")]
    [InlineData("p=moo; rua=moo")]
    [InlineData("p=moo; rua=/moo")]
    public async Task A_malformed_policy_is_an_error_unless_reports_are_wanted(string tags)
    {
        _zone.Txt("_dmarc.example.com", "v=DMARC1; " + tags);
        var verdict = await CheckAsync("example.com");
        Assert.Equal((OriginResult.PermError, DmarcRequest.Nothing), (verdict.Code, verdict.Request));
    }

    [Theory]
    [InlineData("v=dmarc1; p=reject")]
    [InlineData("v=DMARC10; p=reject")]
    [InlineData("p=reject; v=DMARC1")]
    [InlineData("")]
    public async Task Without_a_policy_there_is_no_verdict(string record)
    {
        _zone.Txt("_dmarc.example.com", record);
        Assert.Equal(OriginResult.None, (await CheckAsync("example.com")).Code);
    }

    [Fact]
    public async Task Two_records_at_one_name_are_ignored()
    {
        _zone.Txt("_dmarc.a.example.com", "v=DMARC1; p=none", "v=DMARC1; p=none")
            .Txt("_dmarc.example.com", "v=DMARC1; p=reject");
        Assert.Equal(DmarcRequest.Reject, (await CheckAsync("a.example.com")).Request);
    }

    [Theory]
    [InlineData("", "a.example.com", "example.com", true)]
    [InlineData("", "example.com", "a.example.com", true)]
    [InlineData("", "a.example.com", "b.example.com", true)]
    [InlineData("", "example.com", "example.org", false)]
    [InlineData("", "example.com", "badexample.com", false)]
    [InlineData("; aspf=s", "example.com", "a.example.com", false)]
    [InlineData("; aspf=s", "example.com", "EXAMPLE.com", true)]
    [InlineData("; adkim=s", "example.com", "a.example.com", true)]
    public async Task Names_are_aligned_by_their_organization(string tags, string author, string name, bool isAligned)
    {
        _zone.Txt("_dmarc.example.com", "v=DMARC1; p=reject" + tags);
        var verdict = await CheckAsync(author, new AuthenticatedName(OriginMethod.Spf, OriginResult.Pass, name));
        Assert.Equal(isAligned ? OriginResult.Pass : OriginResult.Fail, verdict.Code);
    }

    /// <summary>A provider's customers are separate organizations if they are below psd=y or publish psd=n.</summary>
    [Theory]
    [InlineData("ann.host.example", "bob.host.example", false)]
    [InlineData("www.ann.host.example", "ann.host.example", true)]
    [InlineData("host.example", "ann.host.example", false)]
    [InlineData("x.own.host.example", "own.host.example", true)]
    [InlineData("x.own.host.example", "ann.host.example", false)]
    public async Task A_public_suffix_divides_organizations(string author, string name, bool isAligned)
    {
        _zone.Txt("_dmarc.host.example", "v=DMARC1; p=reject; psd=y")
            .Txt("_dmarc.own.host.example", "v=DMARC1; p=reject; psd=n");
        var verdict = await CheckAsync(author, new AuthenticatedName(OriginMethod.Dkim, OriginResult.Pass, name));
        Assert.Equal(isAligned ? OriginResult.Pass : OriginResult.Fail, verdict.Code);
    }

    [Theory]
    [InlineData("example.com", OriginResult.TempError)]
    [InlineData("evil.example", OriginResult.Fail)]
    public async Task Only_a_temporary_error_of_the_authors_own_domain_prevents_a_fail(
        string name, OriginResult expected)
    {
        _zone.Txt("_dmarc.example.com", "v=DMARC1; p=reject");
        var verdict = await CheckAsync(
            "example.com", new AuthenticatedName(OriginMethod.Dkim, OriginResult.TempError, name));
        Assert.Equal(expected, verdict.Code);
    }

    [Theory]
    [InlineData("_dmarc.a.example.com", OriginResult.TempError)]
    [InlineData("_dmarc.com", OriginResult.Fail)]
    public async Task A_dns_timeout_matters_only_where_a_policy_could_exist(string silent, OriginResult expected)
    {
        _zone.Txt("_dmarc.example.com", "v=DMARC1; p=reject").Silent.Add(silent);
        Assert.Equal(expected, (await CheckAsync("a.example.com")).Code);
    }

    /// <summary>
    /// The name that does not answer could have psd=n, which would change the organization and the policy (§5.3.6).
    /// </summary>
    [Theory]
    [InlineData("a.b.example.com", "_dmarc.b.example.com")]
    [InlineData("example.com", "_dmarc.mail.example.com")]
    public async Task A_dns_timeout_in_the_tree_walk_gives_neither_pass_nor_fail(string author, string silent)
    {
        _zone.Txt("_dmarc.example.com", "v=DMARC1; p=reject").Silent.Add(silent);
        var verdict = await CheckAsync(
            author, new AuthenticatedName(OriginMethod.Dkim, OriginResult.Pass, "mail.example.com"));
        Assert.Equal((OriginResult.TempError, DmarcRequest.Nothing), (verdict.Code, verdict.Request));
    }

    private ValueTask<DmarcVerdict> CheckAsync(string author, params ImmutableArray<AuthenticatedName> names) =>
        new DmarcCheck(_zone).CheckAsync(author, names, TestContext.Current.CancellationToken);
}
