using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Signing;
using Xunit;

namespace MailCluster.Remote.Tests.Signing;

public sealed class DomainRecordsTests
{
    private const string Domain = "example.test";

    private static readonly DateTimeOffset Now = new(2026, 3, 4, 5, 6, 7, TimeSpan.Zero);
    private static readonly SigningKey Rsa = SigningKeys.Make(Domain, SigningKeys.Rsa, Now) with { IsActive = true };
    private static readonly SigningKey Ed25519 = SigningKeys.Make(Domain, SigningKeys.Ed25519, Now);
    private static readonly MailHosts Hosts = new(["mx1.host.test", "mx2.host.test"], [])
    {
        Services = [new("submissions", 465), new("imaps", 993)],
    };

    private static readonly string[] Addresses =
        ["mx1.host.test A 192.0.2.1", "mx1.host.test AAAA 2001:db8::1", "mx2.host.test A 192.0.2.2"];

    [Fact]
    public async Task Recommended_records_pass_the_check_once_published()
    {
        var wanted = await CheckAsync();
        Assert.All(wanted, record => Assert.Equal((RecordState.Missing, ""), (record.State, record.Found)));
        Assert.Equal(
            [
                "example.test MX 10 mx1.host.test. | 10 mx2.host.test.",
                "example.test TXT v=spf1 a:mx1.host.test a:mx2.host.test ~all",
                $"rsa20260304-050607._domainkey.example.test TXT {SigningKeys.RecordText(Rsa)}",
                $"ed20260304-050607._domainkey.example.test TXT {SigningKeys.RecordText(Ed25519)}",
                "_dmarc.example.test TXT v=DMARC1; p=none; rua=mailto:postmaster@example.test",
                "_mta-sts.example.test TXT v=STSv1; id=1",
                "_smtp._tls.example.test TXT v=TLSRPTv1; rua=mailto:postmaster@example.test",
                "_submissions._tcp.example.test SRV 0 1 465 mx1.host.test.",
                "_imaps._tcp.example.test SRV 0 1 993 mx1.host.test.",
            ],
            wanted.Select(record => $"{record.Name} {record.Type} {record.Wanted}"));

        var published = wanted.SelectMany(
            record => record.Wanted.Split(" | ").Select(value => $"{record.Name} {record.Type} {value}"));
        Assert.All(await CheckAsync([.. published]), record => Assert.Equal(RecordState.Right, record.State));
    }

    [Theory]
    [Trait("Requirement", "EX07-RFC-2782")]
    [InlineData(RecordState.Right, "0 1 993 mail.example.test.")]
    [InlineData(RecordState.Right, "20 1 993 imap.old-host.test.", "10 5 2993 MX2.host.test.")]
    [InlineData(RecordState.Different, "0 1 993 imap.old-host.test.")]
    [InlineData(RecordState.Unknown, "0 1 993 away.elsewhere.test.")]
    [InlineData(RecordState.Different, "0 0 0 .")]
    [InlineData(RecordState.Missing)]
    public async Task Mail_clients_find_the_server_by_its_SRV_record(RecordState expected, params string[] values) =>
        Assert.Equal(
            expected,
            (await CheckAsync([
                .. values.Select(value => $"_imaps._tcp.{Domain} SRV {value}"), $"mail.{Domain} A 192.0.2.2",
            ]))[^1].State);

    [Theory]
    [InlineData(RecordState.Right, "10 mx1.host.test.")]
    [InlineData(RecordState.Right, "5 mail.example.test.")]
    [InlineData(RecordState.Right, "5 MX2.host.test.", "10 backup.elsewhere.test.")]
    [InlineData(RecordState.Different, "5 filter.elsewhere.test.", "10 mx1.host.test.")]
    [InlineData(RecordState.Different, "0 .")]
    [InlineData(RecordState.Unknown, "10 away.elsewhere.test.")]
    public async Task An_MX_record_may_point_here_under_any_name(RecordState expected, params string[] values) =>
        Assert.Equal(
        expected,
        (await CheckAsync([.. values.Select(value => $"{Domain} MX {value}"), $"mail.{Domain} A 192.0.2.2"]))[0].State);

    [Theory]
    [InlineData(RecordState.Right, "v=spf1 mx -all")]
    [InlineData(RecordState.Right, "V=SPF1  include:_spf.host.test  ip4:198.51.100.0/24 exp=why.test -all")]
    [InlineData(RecordState.Right, "v=spf1 -ip4:192.0.2.9 ip4:192.0.2.0/29 ip6:2001:db8::/32 -all")]
    [InlineData(RecordState.Right, "v=spf1 redirect=_spf.host.test")]
    [InlineData(RecordState.Right, "v=spf1 a:mx1.host.test/24//64 ?all")]
    [InlineData(RecordState.Right, "v=spf1 +all")]
    [InlineData(RecordState.Different, "v=spf1 a:mx1.host.test -all")]
    [InlineData(RecordState.Different, "v=spf1 -ip4:192.0.2.2 mx -all")]
    [InlineData(RecordState.Different, "v=spf1 ip4:192.0.2.0/24 -all")]
    [InlineData(RecordState.Different, "v=spf1 -all")]
    [InlineData(RecordState.Different, "v=spf1 ipv4:192.0.2.1 mx -all")]
    [InlineData(RecordState.Different, "v=spf1 include:nothing.test mx -all")]
    [InlineData(RecordState.Different, "v=spf1 include:example.test mx -all")]
    [InlineData(RecordState.Unknown, "v=spf1 include:away.test mx -all")]
    [InlineData(RecordState.Missing, "v=spf10 mx")]
    [InlineData(RecordState.Different, "v=spf1 mx", "v=spf1 +all")]
    public async Task An_SPF_record_is_right_when_it_lets_all_our_addresses_pass(
        RecordState expected, params string[] texts)
    {
        var records = await CheckAsync(
        [
            .. texts.Select(text => $"{Domain} TXT {text}"),
            $"{Domain} TXT site-verification=1",
            $"{Domain} MX 10 mx1.host.test",
            $"{Domain} MX 10 mx2.host.test",
            "_spf.host.test TXT v=spf1 ip4:192.0.2.1 ip4:192.0.2.2 a:mx1.host.test ~all",
        ]);
        Assert.Equal(expected, records[1].State);
    }

    [Fact]
    public async Task An_SPF_record_must_stay_within_the_lookup_limit()
    {
        var zone = new ZoneText(
            [.. Addresses, $"{Domain} TXT v=spf1 {string.Join(' ', Enumerable.Repeat("a:x.test", 500))} mx -all"]);
        var records = await new DomainRecords(zone, TimeProvider.System).CheckAsync(
            Domain, Hosts, [], CancellationToken.None);
        Assert.Equal(RecordState.Different, records[1].State);
        Assert.InRange(zone.Lookups, 1, 40);
    }

    [Fact]
    public async Task The_record_of_a_key_is_read_however_it_is_written()
    {
        var key = PublicKey(SigningKeys.RecordText(Rsa));
        var name = SigningKeys.RecordName(Rsa);
        await ExpectAsync(RecordState.Right, $"k=rsa;t=s; p = {key[..100]} {key[100..]} ;h=sha1:sha256; s=*; n=x");
        await ExpectAsync(RecordState.Right, $"p={key}");
        await ExpectAsync(RecordState.Different, $"v=DKIM1; p={key[..^4]}AAAA");
        await ExpectAsync(RecordState.Different, $"v=DKIM1; k=ed25519; p={key}");
        await ExpectAsync(RecordState.Different, $"v=DKIM1; t=y; p={key}");
        await ExpectAsync(RecordState.Different, $"v=DKIM1; h=sha1; p={key}");
        await ExpectAsync(RecordState.Different, $"v=DKIM1; s=other; p={key}");
        await ExpectAsync(RecordState.Different, "v=DKIM1; p=");
        await ExpectAsync(RecordState.Different, "nonsense");
        await ExpectAsync(RecordState.Different, $"p={key}", "p=");

        async Task ExpectAsync(RecordState expected, params string[] texts) => Assert.Equal(
            expected, (await CheckAsync([.. texts.Select(text => $"{name} TXT {text}")]))[2].State);
    }

    [Theory]
    [InlineData(RecordState.Right, "_dmarc.example.test TXT v=DMARC1;p=reject")]
    [InlineData(RecordState.Right, "_dmarc.example.test TXT v = DMARC1 ; rua=mailto:x@x.test; p=QUARANTINE; np=reject")]
    [InlineData(RecordState.Different, "_dmarc.example.test TXT v=DMARC1; p=refuse")]
    [InlineData(RecordState.Missing, "_dmarc.example.test TXT p=reject; v=DMARC1")]
    [InlineData(RecordState.Missing, "_dmarc.test TXT v=DMARC1; p=reject")]
    public async Task A_DMARC_record_must_have_a_valid_policy(RecordState expected, string line) =>
        Assert.Equal(expected, (await CheckAsync(line))[4].State);

    [Fact]
    public async Task The_DMARC_policy_of_a_parent_domain_applies()
    {
        var zone = new ZoneText([.. Addresses, "_dmarc.example.test TXT v=DMARC1; p=reject"]);
        var records = await new DomainRecords(zone, TimeProvider.System).CheckAsync(
            "a.b.Example.test.", Hosts, [], CancellationToken.None);
        Assert.Equal(("_dmarc.a.b.example.test", RecordState.Right), (records[2].Name, records[2].State));
        Assert.Equal("v=DMARC1; p=reject", records[2].Found);
    }

    [Fact]
    public async Task A_dns_failure_reports_no_record_as_wrong()
    {
        var records = await new DomainRecords(new ZoneText(Addresses), TimeProvider.System).CheckAsync(
            "away.test", Hosts with { Addresses = [IPAddress.Loopback] },
            [Rsa with { Domain = "away.test" }], CancellationToken.None);
        Assert.All(records, record => Assert.Equal(RecordState.Unknown, record.State));
        Assert.Equal("v=spf1 ip4:127.0.0.1 ~all", records[1].Wanted);
    }

    [Fact]
    public void A_new_key_has_a_selector_of_its_own_and_waits_for_its_record()
    {
        var later = SigningKeys.Make("Bücher.test", SigningKeys.Ed25519, Now.AddSeconds(1));
        Assert.Equal(("xn--bcher-kva.test", false), (later.Domain, later.IsActive));
        Assert.Matches("^[a-z0-9-]{1,63}$", later.Selector);
        Assert.Equal(3, new[] { later, Rsa, Ed25519 }.Select(key => key.Selector).Distinct().Count());
        Assert.NotEqual(SigningKeys.RecordText(later), SigningKeys.RecordText(Ed25519));
        Assert.Throws<ArgumentException>(() => SigningKeys.Make(Domain, "rsa-sha1", Now));
        Assert.Throws<CryptographicException>(() => SigningKeys.RecordText(Ed25519 with { PrivateKey = new byte[5] }));
        Assert.Throws<CryptographicException>(() => SigningKeys.RecordText(Rsa with { PrivateKey = new byte[5] }));
    }

    private static string PublicKey(string record) => record[(record.IndexOf("p=", StringComparison.Ordinal) + 2)..];

    private static async Task<ImmutableArray<PublishedRecord>> CheckAsync(params string[] lines) =>
        await new DomainRecords(new ZoneText([.. Addresses, .. lines]), TimeProvider.System).CheckAsync(
            Domain, Hosts, [Rsa, Ed25519], CancellationToken.None);
}
