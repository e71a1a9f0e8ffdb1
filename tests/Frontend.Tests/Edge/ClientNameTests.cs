using System.Net;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Inspection;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Milter;
using MailCluster.Testing;
using MailCluster.Testing.Dns;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>The client's host name that milters get. The client addresses exist only in memory.</summary>
public sealed class ClientNameTests : IAsyncLifetime
{
    private readonly LoopbackDns _dns = new();
    private readonly RunningNode _node;

    public ClientNameTests() => _node = new RunningNode { Resolver = _dns.EndPoint };

    public ValueTask InitializeAsync() => _node.InitializeAsync();

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        await _dns.DisposeAsync();
    }

    [Fact]
    public async Task A_milter_gets_a_name_only_if_it_resolves_to_the_client()
    {
        await _node.Node.Store.Directory.AddDomainAsync("named", "named.test", TestContext.Current.CancellationToken);
        _dns.Add("out.sender.test", "192.0.2.1", "2001:db8::1");
        _dns.AddPointer("192.0.2.1", "stale.sender.test");
        _dns.AddPointer("192.0.2.1", "out.sender.test");
        _dns.AddPointer("2001:db8::1", "out.sender.test");
        _dns.AddPointer("192.0.2.2", "out.sender.test");
        _dns.AddPointer("192.0.2.4", "192.0.2.99");
        _dns.Add("192.0.2.99", "192.0.2.4");

        await AssertShownAsync("::ffff:192.0.2.1", "out.sender.test", "out.sender.test", "OK");
        await AssertShownAsync("2001:db8::1", "out.sender.test", "out.sender.test", "OK");
        await AssertShownAsync("192.0.2.2", "[192.0.2.2]", "unknown", "FORGED");
        await AssertShownAsync("192.0.2.3", "[192.0.2.3]", "unknown", "FAIL");
        await AssertShownAsync("192.0.2.4", "[192.0.2.4]", "unknown", "FAIL");
    }

    [Fact]
    public async Task The_lookup_is_bounded_in_names_and_in_time()
    {
        string[] names = [.. Enumerable.Range(0, ClientNames.NamesMax + 5).Select(number => $"h{number}.test")];
        Array.ForEach(names, name => _dns.AddPointer("192.0.2.1", name));
        var answer = new TaskCompletionSource();
        _dns.HoldUntil("2.2.0.192.in-addr.arpa", answer.Task);
        var (services, scheduler) = (_node.Node.Services, new SeededScheduler(1));
        var lookup = new ClientNames(
            services.GetRequiredService<IDnsLookup>(), services.GetRequiredService<DnsOptions>(), scheduler.Time);

        Assert.Equal(ClientNameStatus.Forged, (await lookup.FindAsync(IPAddress.Parse("192.0.2.1"))).Status);
        Assert.Equal(ClientNames.NamesMax, names.Count(name => _dns.Questions(name, DnsRecordType.A) > 0));

        var slow = lookup.FindAsync(IPAddress.Parse("192.0.2.2"));
        scheduler.Advance(ClientNames.TimeMax);
        answer.SetResult();
        Assert.Equal(ClientNameStatus.Unavailable, (await slow).Status);
    }

    private async Task AssertShownAsync(string address, string host, string macro, string resolve)
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>()));
        Assert.True(MilterAddress.TryParse(filter.Address, out var milter));
        var options = _node.Node.Options.Smtp.Bindings[0] with
        {
            MessageRateLimit = null, Milters = [new MilterOptions { Address = milter }],
        };
        var services = _node.Node.Services;
        var binding = EdgeEndpoints.Smtp(options, "mx.test", services.GetRequiredService<SaslOffer>(), canTls: false);
        var client = new PipeClient(
            _node, binding with { Inspectors = services.GetRequiredService<BindingInspectors>().Of(options) },
            source: IPAddress.Parse(address));
        await client.ReadAsync();
        foreach (var command in (string[])["HELO x", "MAIL FROM:<a@b.test>", "RCPT TO:<postmaster@named.test>", "DATA"])
        {
            await client.AskAsync(command);
        }

        Assert.StartsWith("250", await client.AskAsync("Subject: x\r\n\r\ntext\r\n."), StringComparison.Ordinal);
        await client.AskAsync("QUIT");
        Assert.Contains(filter.Heard, packet => packet.StartsWith($@"C{host}\x00", StringComparison.Ordinal));
        var macros = filter.Heard.First(packet => packet.StartsWith("DC", StringComparison.Ordinal));
        Assert.Contains($@"{{client_name}}\x00{macro}\x00", macros, StringComparison.Ordinal);
        Assert.Contains($@"{{client_resolve}}\x00{resolve}\x00", macros, StringComparison.Ordinal);
    }
}
