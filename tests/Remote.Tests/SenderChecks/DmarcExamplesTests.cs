using MailCluster.Remote.Origin;
using Xunit;

namespace MailCluster.Remote.Tests.SenderChecks;

/// <summary>
/// Tests the examples in RFC 9989 §4.4, §4.10, §5.1.8 and appendix B. Records are written as "domain tags" and
/// separated by "|".
/// </summary>
public sealed class DmarcExamplesTests
{
    private const string TwoRecords = "example.com p=reject|signing.example.com p=none";
    private const string LongName = "a.b.c.d.e.f.g.h.i.j.k.example.com";
    private const string PublicSuffix = "bank.example p=reject; psd=y|giant.bank.example p=quarantine";

    [Theory]
    [InlineData("example.com", "example.com com")]
    [InlineData("signing.example.com", "signing.example.com example.com com")]
    [InlineData(
        "a.b.c.d.e.f.g.h.i.j.mail.example.com",
        "a.b.c.d.e.f.g.h.i.j.mail.example.com g.h.i.j.mail.example.com h.i.j.mail.example.com i.j.mail.example.com "
        + "j.mail.example.com mail.example.com example.com com")]
    [InlineData(
        "mail.a.b.c.d.e.f.g.example.com",
        "mail.a.b.c.d.e.f.g.example.com c.d.e.f.g.example.com d.e.f.g.example.com e.f.g.example.com f.g.example.com "
        + "g.example.com example.com com")]
    [InlineData(
        LongName,
        LongName + " g.h.i.j.k.example.com h.i.j.k.example.com i.j.k.example.com j.k.example.com k.example.com "
        + "example.com com")]
    public async Task The_walk_has_eight_steps_at_most(string author, string expected)
    {
        var zone = new Zone();
        await CheckAsync(zone, author);
        Assert.Equal(expected.Split(' ').Select(x => "TXT _dmarc." + x), zone.Questions);
    }

    [Theory]
    [InlineData("example.com p=none", "news.example.com", "foo.example.com", true)]
    [InlineData("example.com p=none", "news.example.com", "news.example.com", true)]
    [InlineData("example.com p=none", "news.example.com", "foo.example.net", false)]
    [InlineData("example.com p=none", "example.com", "child.example.com", true)]
    [InlineData("example.com p=none", "child.example.com", "example.com", true)]
    [InlineData("example.com p=none", "child.example.com", "example.net", false)]
    [InlineData(TwoRecords, "example.com", "example.com", true)]
    [InlineData(TwoRecords, "example.com", "signing.example.com", true)]
    [InlineData(TwoRecords, LongName, "example.com", true)]
    [InlineData(TwoRecords, LongName, "signing.example.com", true)]
    [InlineData(PublicSuffix, "giant.bank.example", "mail.giant.bank.example", true)]
    [InlineData(PublicSuffix, "giant.bank.example", "mail.mega.bank.example", false)]
    [InlineData("mail.example.com p=none|example.com p=none", "a.mail.example.com", "example.com", true)]
    [InlineData("mail.example.com p=none; psd=n|example.com p=none", "a.mail.example.com", "mail.example.com", true)]
    [InlineData("mail.example.com p=none; psd=n|example.com p=none", "a.mail.example.com", "example.com", false)]
    [InlineData("com p=none; psd=y", "a.mail.example.com", "example.com", true)]
    [InlineData("com p=none; psd=y", "a.mail.example.com", "example2.com", false)]
    public async Task Names_of_one_organization_are_aligned(string records, string author, string name, bool isAligned)
    {
        var verdict = await CheckAsync(
            ZoneOf(records), author, new AuthenticatedName(OriginMethod.Dkim, OriginResult.Pass, name));
        Assert.Equal(isAligned ? OriginResult.Pass : OriginResult.Fail, verdict.Code);
    }

    [Theory]
    [InlineData(TwoRecords, "example.com", "example.com", DmarcRequest.Reject)]
    [InlineData(TwoRecords, LongName, "example.com", DmarcRequest.Reject)]
    [InlineData(PublicSuffix, "giant.bank.example", "giant.bank.example", DmarcRequest.Quarantine)]
    [InlineData(PublicSuffix, "mail.giant.bank.example", "giant.bank.example", DmarcRequest.Quarantine)]
    [InlineData(PublicSuffix, "mail.mega.bank.example", "bank.example", DmarcRequest.Reject)]
    [InlineData("test.example.com p=quarantine; t=y", "test.example.com", "test.example.com", DmarcRequest.Nothing)]
    public async Task The_policy_is_that_of_the_nearest_domain_that_counts(
        string records, string author, string policyDomain, DmarcRequest expected)
    {
        var verdict = await CheckAsync(ZoneOf(records), author);
        Assert.Equal(("policy of " + policyDomain, expected), (verdict.Reason, verdict.Request));
    }

    private static Zone ZoneOf(string records)
    {
        var zone = new Zone();
        foreach (var record in records.Split('|'))
        {
            var space = record.IndexOf(' ');
            zone.Txt("_dmarc." + record[..space], "v=DMARC1; " + record[(space + 1)..]);
        }

        return zone;
    }

    private static ValueTask<DmarcVerdict> CheckAsync(Zone zone, string author, params AuthenticatedName[] names) =>
        new DmarcCheck(zone).CheckAsync(author, [.. names], TestContext.Current.CancellationToken);
}
