using DnsClient;
using DnsClient.Protocol;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Remote.Tests.Dns;

/// <summary>Tests the DNS server that the other tests use, by querying it directly with the DNS library.</summary>
public sealed class LoopbackDnsTests
{
    private static LookupClient ClientOf(LoopbackDns dns) =>
        new(new LookupClientOptions(dns.EndPoint)
        {
            UseCache = false, Retries = 0, Timeout = TimeSpan.FromSeconds(60),
        });

    [Fact]
    public async Task Records_of_each_type_come_back_as_they_were_added()
    {
        await using var dns = new LoopbackDns();
        dns.Add("Example.test", "127.0.0.2", "::1");
        dns.AddExchanger("example.test", 300, "mx.example.test");
        dns.AddText("example.test", "one ", "two");
        dns.AddTlsa("_25._tcp.example.test", 3, 1, 1, [1, 2, 3]);
        dns.AddPointer("127.0.0.2", "example.test");
        dns.AddPointer("::1", "six.example.test");
        var client = ClientOf(dns);
        var stop = TestContext.Current.CancellationToken;

        var a = await client.QueryAsync("example.test", QueryType.A, cancellationToken: stop);
        var aaaa = await client.QueryAsync("example.test", QueryType.AAAA, cancellationToken: stop);
        var mx = await client.QueryAsync("example.test", QueryType.MX, cancellationToken: stop);
        var txt = await client.QueryAsync("example.test", QueryType.TXT, cancellationToken: stop);
        var tlsa = await client.QueryAsync("_25._tcp.example.test", QueryType.TLSA, cancellationToken: stop);
        var four = await client.QueryReverseAsync(System.Net.IPAddress.Parse("127.0.0.2"), stop);
        var six = await client.QueryReverseAsync(System.Net.IPAddress.IPv6Loopback, stop);

        Assert.Equal("127.0.0.2", Assert.Single(a.Answers.ARecords()).Address.ToString());
        Assert.Equal("::1", Assert.Single(aaaa.Answers.AaaaRecords()).Address.ToString());
        Assert.Equal((300, "mx.example.test."),
            Assert.Single(mx.Answers.MxRecords().Select(static r => ((int)r.Preference, r.Exchange.Value))));
        Assert.Equal(["one ", "two"], Assert.Single(txt.Answers.TxtRecords()).Text);
        Assert.Equal([1, 2, 3], Assert.Single(tlsa.Answers.OfType<TlsaRecord>()).CertificateAssociationData);
        Assert.Equal("example.test.", Assert.Single(four.Answers.PtrRecords()).PtrDomainName.Value);
        Assert.Equal("six.example.test.", Assert.Single(six.Answers.PtrRecords()).PtrDomainName.Value);
    }

    [Fact]
    public async Task Unknown_names_do_not_exist_and_long_answers_come_by_tcp()
    {
        await using var dns = new LoopbackDns();
        dns.Add("a.example.test", "127.0.0.1");
        for (var i = 0; i < 100; i++)
        {
            dns.AddText("long.test", $"{i:D3}" + new string('x', 200));
        }

        var client = ClientOf(dns);
        var stop = TestContext.Current.CancellationToken;

        var unknown = await client.QueryAsync("other.test", QueryType.A, cancellationToken: stop);
        var parent = await client.QueryAsync("example.test", QueryType.A, cancellationToken: stop);
        var all = await client.QueryAsync("long.test", QueryType.TXT, cancellationToken: stop);

        Assert.Equal(DnsHeaderResponseCode.NotExistentDomain, unknown.Header.ResponseCode);
        Assert.Equal(DnsHeaderResponseCode.NoError, parent.Header.ResponseCode);
        Assert.Empty(parent.Answers);
        Assert.Equal(100, all.Answers.TxtRecords().Count());
        Assert.Equal(2, dns.Questions("long.test", DnsRecordType.Txt));
    }
}
