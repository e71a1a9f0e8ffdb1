using System.Net;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Remote.Origin;
using MailCluster.Remote.SenderChecks;
using Xunit;

namespace MailCluster.Remote.Tests.SenderChecks;

/// <summary>Tests names and tags that the SPF, DKIM and ARC grammars allow but few senders use.</summary>
public sealed class UnusualNameTests
{
    private const string From = "from:ann@example.com\r\n";
    private const string Body = "two  words\r\n";

    private static readonly RSA Key = RSA.Create(1024);
    private static readonly string Record = "p=" + Convert.ToBase64String(Key.ExportSubjectPublicKeyInfo());

    private readonly Zone _zone = new();

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("exists:%{s}.list.example.com", "ann+news@example.com.list.example.com")]
    [InlineData("exists:%{S}.list.example.com", "ann%2bnews%40example.com.list.example.com")]
    [InlineData("a:a%%b%_c%-d.example.com", "a%b c%20d.example.com")]
    [InlineData("a:x(y),z.example.com", "x(y),z.example.com")]
    [InlineData("include:%{s}.inner.example.com", "host.example.com")]
    [InlineData("redirect=%{s}.inner.example.com", "host.example.com")]
    [InlineData("note=%{t} a:host.example.com", "host.example.com")]
    public async Task An_spf_term_may_name_anything_printable(string terms, string name)
    {
        _zone.Txt("example.com", "v=spf1 " + terms).Host(name, "192.0.2.1")
            .Txt("ann+news@example.com.inner.example.com", "v=spf1 a:host.example.com -all");
        var question = SpfQuestion.OfMailFrom(IPAddress.Parse("192.0.2.1"), "ann+news@example.com", "a.test", "b.test");

        var verdict = await new SpfCheck(_zone, TimeProvider.System).CheckAsync(question, Stop);

        Assert.Equal(OriginResult.Pass, verdict.Code);
    }

    [Theory]
    [InlineData("d=b\u00FCcher.example; s=s; i=@b\u00FCcher.example", "s._domainkey.xn--bcher-kva.example", "")]
    [InlineData("d=example.com; s=m\u00E4rz", "xn--mrz-qla._domainkey.example.com", "")]
    [InlineData("d=example.com; s=2026/a+b.c", "2026/a+b.c._domainkey.example.com", "")]
    [InlineData("d=example.com; s=s; i=a=3Db@sub=2Eexample.com", "s._domainkey.example.com", "")]
    [InlineData("d=example.com; s=s; i=a=b@exam ple.com", "s._domainkey.example.com", "t=s;")]
    [InlineData("d=example.com; s=s; x=99999999999999999999", "s._domainkey.example.com", "")]
    [InlineData("d=example.com; s=s; q=DNS/TXT", "s._domainkey.example.com", "k=RSA; h=SHA256; s=Email;")]
    public async Task A_dkim_signature_with_unusual_tags_passes(string tags, string keyName, string keyTags)
    {
        _zone.Txt(keyName, keyTags + Record);

        Assert.Equal((OriginResult.Pass, ""), await CheckDkimAsync($"c=relaxed/relaxed; h=from; {tags}"));
    }

    [Theory]
    [InlineData("c=Relaxed/RELAXED; h=from", OriginResult.Pass)]
    [InlineData("c=relaxed/relaxed; h=from:dkim-signature", OriginResult.Pass)]
    [InlineData("c=relaxed/relaxed; h=from; i=@example.com=2Eother.example", OriginResult.Neutral)]
    public async Task Dkim_tags_are_read_by_the_grammar(string tags, OriginResult expected)
    {
        _zone.Txt("s._domainkey.example.com", Record);

        Assert.Equal(expected, (await CheckDkimAsync($"d=example.com; s=s; {tags}")).Code);
    }

    [Fact]
    public void The_padding_of_base64_is_optional() => Assert.Equal("ab"u8.ToArray(), TagList.Base64("YW I"));

    [Theory]
    [InlineData("i=1", "c=relaxed/relaxed; h=from", "cv=none", OriginResult.Pass)]
    [InlineData("(first) i = 1 (hop)", "c=relaxed/relaxed; h=from", "cv=None", OriginResult.Pass)]
    [InlineData("i=1", "h=from", "cv=none", OriginResult.Pass)]
    [InlineData("i=1", "c=relaxed/relaxed; h=from; _=x", "cv=none", OriginResult.Fail)]
    [InlineData("i=1", "c=relaxed/relaxed; h=from", "cv=none; 1x=y", OriginResult.Fail)]
    [InlineData("i=1", "c=relaxed/relaxed; h=from", "cv=none; t=noon", OriginResult.Fail)]
    public async Task Arc_sets_are_read_by_the_grammar(
        string instance, string signatureTags, string sealTags, OriginResult expected)
    {
        _zone.Txt("s._domainkey.xn--bcher-kva.example", Record);
        var common = $"{instance}; a=rsa-sha256; d=b\u00FCcher.example; s=s";
        var results = $"arc-authentication-results:{instance}; lists.example; dmarc=pass\r\n";
        var signature = Signed(From, $"arc-message-signature:{common}; {signatureTags}; bh={BodyHash()}");
        var seal = Signed(results + signature, $"arc-seal:{common}; {sealTags}");
        var (head, octets) = await ReadAsync(seal + signature + results);

        var verdict = await ArcCheck.CheckAsync(head, octets, new(_zone, default), Stop);

        Assert.Equal(expected, verdict.Code);
        Assert.All(verdict.Sets, set => Assert.Equal("dmarc", Assert.Single(set.Results!.Results).Method));
    }

    private async Task<(OriginResult Code, string Reason)> CheckDkimAsync(string tags)
    {
        var (head, octets) = await ReadAsync(
            Signed(From, $"dkim-signature:v=1; a=rsa-sha256; {tags}; bh={BodyHash()}"));
        var verdict = Assert.Single(await DkimCheck.CheckAsync(
            head, octets, [], 10, new(_zone, default), DateTimeOffset.UnixEpoch, Stop));
        return (verdict.Code, verdict.Reason);
    }

    private static async Task<(MessageHead Head, MemoryOctets Octets)> ReadAsync(string fields)
    {
        var octets = new MemoryOctets(Encoding.UTF8.GetBytes($"{fields}{From}\r\n{Body}"));
        return ((await MessageHead.ReadAsync(octets, 1 << 20, Stop))!, octets);
    }

    /// <summary>Appends b= to a field. All fields of these tests are written in the relaxed canonical form.</summary>
    private static string Signed(string covered, string field)
    {
        var signature = Key.SignData(
            Encoding.UTF8.GetBytes($"{covered}{field}; b="), HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        return $"{field}; b={Convert.ToBase64String(signature)}\r\n";
    }

    private static string BodyHash() => Convert.ToBase64String(SHA256.HashData("two words\r\n"u8));
}
