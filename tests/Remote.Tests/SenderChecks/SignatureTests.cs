using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Remote.Origin;
using MailCluster.Remote.SenderChecks;
using MimeKit;
using MimeKit.Cryptography;
using Org.BouncyCastle.Crypto;
using Org.BouncyCastle.Security;
using Xunit;

namespace MailCluster.Remote.Tests.SenderChecks;

/// <summary>Tests DKIM and ARC verification with signatures made by dkimpy and MimeKit.</summary>
public sealed class SignatureTests
{
    private static readonly RSA Rsa = RSA.Create(2048);
    private static readonly AsymmetricKeyParameter RsaKey = DotNetUtilities.GetRsaKeyPair(Rsa).Private;

    private readonly Zone _zone = new Zone()
        .Txt("rsa._domainkey.example.com", SignedMessages.RsaKey)
        .Txt("rsa._domainkey.lists.example", SignedMessages.RsaKey)
        .Txt("rsa._domainkey.relay.example", SignedMessages.RsaKey)
        .Txt("ed._domainkey.example.com", SignedMessages.Ed25519Key)
        .Txt("own._domainkey.example.com", "v=DKIM1; p=" + Convert.ToBase64String(Rsa.ExportSubjectPublicKeyInfo()));

    public static TheoryData<string> Kinds =>
        [.. SignedMessages.ByKind.Keys.Where(x => x is not ("ARC" or "signed in part"))];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Signatures_of_dkimpy_verify(string kind)
    {
        var message = Encoding.Latin1.GetBytes(SignedMessages.ByKind[kind]);
        foreach (var pieceMax in new[] { int.MaxValue, 1, 7 })
        {
            var verdicts = await CheckAsync(new MemoryOctets(message, pieceMax));
            Assert.Equal(kind == "two signatures" ? 2 : 1, verdicts.Length);
            Assert.All(verdicts, x => Assert.Equal((OriginResult.Pass, ""), (x.Code, x.Reason)));
        }
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_modified_message_fails_verification(string kind)
    {
        var message = SignedMessages.ByKind[kind];
        var author = message.LastIndexOf("ann@example.com", StringComparison.Ordinal);
        var verdicts = await CheckAsync(message[..author] + "eve" + message[(author + 3)..]);
        Assert.All(verdicts, x => Assert.Equal((OriginResult.Fail, "signature did not verify"), (x.Code, x.Reason)));
        verdicts = await CheckAsync(message + "more\r\n");
        Assert.All(verdicts, x => Assert.Equal((OriginResult.Fail, "body has changed"), (x.Code, x.Reason)));
    }

    [Theory]
    [InlineData(DkimCanonicalizationAlgorithm.Simple, "text\r\n\r\n")]
    [InlineData(DkimCanonicalizationAlgorithm.Relaxed, " \t a  b \t\r\n \r\nc\r\n \t\r\n")]
    [InlineData(DkimCanonicalizationAlgorithm.Relaxed, "")]
    public async Task Signatures_of_mimekit_verify(DkimCanonicalizationAlgorithm form, string body) =>
        Assert.Equal((OriginResult.Pass, ""), await SignAndCheckAsync(body, x =>
        {
            x.BodyCanonicalizationAlgorithm = form;
            x.HeaderCanonicalizationAlgorithm = form;
            x.AgentOrUserIdentifier = "@sub.example.com";
        }));

    [Fact]
    public async Task An_expired_signature_fails() => Assert.Equal(
        (OriginResult.Fail, "signature expired"),
        await SignAndCheckAsync(
            "text\r\n", x => x.SignaturesExpireAfter = TimeSpan.FromHours(1), TimeSpan.FromHours(2)));

    [Fact]
    public async Task Text_after_the_signed_length_is_not_accepted()
    {
        var message = SignedMessages.ByKind["signed in part"];
        Assert.Equal(OriginResult.Pass, (await CheckAsync(message)).Single().Code);
        var verdict = (await CheckAsync(message + "Buy this!\r\n")).Single();
        Assert.Equal((OriginResult.Policy, "part of the body is not signed"), (verdict.Code, verdict.Reason));
        verdict = (await CheckAsync(message[..^9])).Single();
        Assert.Equal((OriginResult.Fail, "body is shorter than l="), (verdict.Code, verdict.Reason));
    }

    [Theory]
    [InlineData("v=DKIM1; p=", OriginResult.PermError, "key revoked")]
    [InlineData("v=DKIM2; p=AAAA", OriginResult.PermError, "invalid key record")]
    [InlineData("p=AAAA", OriginResult.PermError, "malformed key")]
    [InlineData("k=rsa; h=sha1; p=AAAA", OriginResult.PermError, "key does not allow email or SHA-256")]
    [InlineData("s=other; p=AAAA", OriginResult.PermError, "key does not allow email or SHA-256")]
    [InlineData("k=ed25519; p=AAAA", OriginResult.PermError, "unsupported key type")]
    public async Task A_key_that_cannot_be_used_says_why(string record, OriginResult result, string reason)
    {
        var key = await new DkimKeys(new Zone().Txt("s._domainkey.example.com", record), default)
            .FindAsync("example.com", "s");
        Assert.Equal((result, reason), (key.Code, key.Reason));
    }

    [Theory]
    [InlineData(1016, OriginResult.Policy)]
    [InlineData(1024, OriginResult.Pass)]
    public async Task Rsa_keys_have_1024_bits_or_more(int bits, OriginResult expected)
    {
        using var rsa = RSA.Create(bits);
        var record = "p=" + Convert.ToBase64String(rsa.ExportRSAPublicKey());
        var key = await new DkimKeys(new Zone().Txt("s._domainkey.example.com", record), default)
            .FindAsync("example.com", "s");
        Assert.Equal(expected, key.Code);
    }

    [Fact]
    public async Task A_key_is_parsed_once_and_a_changed_record_applies_at_once()
    {
        using var rsa = RSA.Create(1024);
        var record = "p=" + Convert.ToBase64String(rsa.ExportSubjectPublicKeyInfo());
        static Task<DkimKey> FindAsync(string text) =>
            new DkimKeys(new Zone().Txt("s._domainkey.example.com", text), default).FindAsync("example.com", "s");

        Assert.Same(await FindAsync(record), await FindAsync(record));
        Assert.True((await FindAsync("t=y; " + record)).IsTest);
        Assert.Equal("key revoked", (await FindAsync("p=")).Reason);
    }

    [Fact]
    public async Task The_authors_signature_is_checked_among_1000_others()
    {
        var other = "DKIM-Signature: v=1; a=rsa-sha256; d=other.example; s=s; h=from; bh=AAAA; b=AAAA\r\n";
        var message = string.Concat(Enumerable.Repeat(other, 1000)) + SignedMessages.ByKind["relaxed"];
        var verdicts = await CheckAsync(message);
        Assert.Contains(verdicts, x => x.Code == OriginResult.Pass);
        Assert.Equal((11, "991 more signatures are not checked"), (verdicts.Length, verdicts[^1].Reason));
        Assert.Equal(2, _zone.Questions.Count);
    }

    [Fact]
    public async Task An_ARC_chain_of_dkimpy_verifies_until_it_is_modified()
    {
        var message = SignedMessages.ByKind["ARC"];
        var verdict = await ChainAsync(message);
        Assert.Equal((OriginResult.Pass, ""), (verdict.Code, verdict.Reason));
        Assert.Equal(["relay.example", "lists.example"], verdict.Sets.Select(x => x.Sealer));
        foreach (var (old, changed) in new[]
        {
            ("dmarc=fail", "dmarc=pass"), ("cv=pass", "cv=fail"), ("ARC-Seal: i=1", "X-ARC-Seal: i=1"),
            ("Some text", "Some test"), ("i=1;", "i=3;"),
        })
        {
            Assert.Contains(old, message, StringComparison.Ordinal);
            verdict = await ChainAsync(message.Replace(old, changed, StringComparison.Ordinal));
            Assert.Equal(OriginResult.Fail, verdict.Code);
        }
    }

    [Fact]
    public async Task An_ARC_chain_of_mimekit_verifies()
    {
        var message = MimeMessage.Load(
            new MemoryStream("From: a@example.com\r\nSubject: x\r\n\r\ntext\r\n"u8.ToArray()),
            TestContext.Current.CancellationToken);
        for (var i = 0; i < 3; i++)
        {
            await new Sealer(RsaKey).SignAsync(message, ["From", "Subject"], TestContext.Current.CancellationToken);
        }

        var verdict = await ChainAsync(TextOf(message));
        Assert.Equal((OriginResult.Pass, "", 3), (verdict.Code, verdict.Reason, verdict.Sets.Length));
    }

    private async Task<(OriginResult Code, string Reason)> SignAndCheckAsync(
        string body, Action<DkimSigner> set, TimeSpan later = default)
    {
        var octets = Encoding.ASCII.GetBytes("From: a@example.com\r\nSubject:  x \r\n\ty\r\n\r\n" + body);
        var message = MimeMessage.Load(new MemoryStream(octets), TestContext.Current.CancellationToken);
        var signer = new DkimSigner(RsaKey, "example.com", "own");
        set(signer);
        signer.Sign(message, ["From", "Subject"]);
        var verdict = Assert.Single(await CheckAsync(new MemoryOctets(TextOf(message)), later));
        return (verdict.Code, verdict.Reason);
    }

    private static string TextOf(MimeMessage message)
    {
        var options = FormatOptions.Default.Clone();
        options.NewLineFormat = NewLineFormat.Dos;
        using var octets = new MemoryStream();
        message.WriteTo(options, octets, TestContext.Current.CancellationToken);
        return Encoding.Latin1.GetString(octets.ToArray());
    }

    private Task<ImmutableArray<DkimVerdict>> CheckAsync(string message) =>
        CheckAsync(new MemoryOctets(message));

    private async Task<ImmutableArray<DkimVerdict>> CheckAsync(IOctets message, TimeSpan later = default)
    {
        var head = await MessageHead.ReadAsync(message, 1 << 20, TestContext.Current.CancellationToken);
        return await DkimCheck.CheckAsync(
            head!, message, ["example.com"], 10, new(_zone, default), TimeProvider.System.GetUtcNow() + later,
            TestContext.Current.CancellationToken);
    }

    private async Task<ArcVerdict> ChainAsync(string message)
    {
        var octets = new MemoryOctets(message);
        var head = await MessageHead.ReadAsync(octets, 1 << 20, TestContext.Current.CancellationToken);
        return await ArcCheck.CheckAsync(head!, octets, new(_zone, default), TestContext.Current.CancellationToken);
    }

    private sealed class Sealer(AsymmetricKeyParameter key) : ArcSigner(key, "example.com", "own")
    {
        protected override AuthenticationResults GenerateArcAuthenticationResults(
            FormatOptions options, MimeMessage message, CancellationToken cancellationToken) => new("lists.example");

        protected override Task<AuthenticationResults> GenerateArcAuthenticationResultsAsync(
            FormatOptions options, MimeMessage message, CancellationToken cancellationToken) =>
            Task.FromResult<AuthenticationResults>(new("lists.example"));
    }
}
