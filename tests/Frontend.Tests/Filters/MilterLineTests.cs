using System.Net;
using System.Text;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Inspection;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Frontend.Tests.Edge;
using MailCluster.Remote.Milter;
using MailCluster.Shared;
using MailCluster.Testing;
using MailCluster.Testing.Dns;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Filters;

/// <summary>A milter sees a message for a remote server with the lines that will be sent.</summary>
public sealed class MilterLineTests : IAsyncLifetime
{
    private static readonly string LongLine = new('x', 2000);

    private readonly LoopbackDns _dns = new();
    private readonly RunningNode _node;

    public MilterLineTests() => _node = new RunningNode { Resolver = _dns.EndPoint };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await _node.InitializeAsync();
        await _node.Node.Store.Directory.AddDomainAsync("lines", "lines.test", Stop);
    }

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        await _dns.DisposeAsync();
    }

    [Theory]
    [InlineData("bob@far.test", true)]
    [InlineData("postmaster@lines.test", false)]
    public async Task Long_lines_are_repaired_for_the_milter_only_if_the_message_leaves(string to, bool isRepaired)
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>()));

        var stored = await SendAsync(filter, to);

        Assert.Equal(
            isRepaired, filter.Heard.Any(packet => packet.Contains("quoted-printable", StringComparison.Ordinal)));
        Assert.Equal(!isRepaired, filter.Heard.Any(packet => packet.Contains(LongLine, StringComparison.Ordinal)));
        Assert.EndsWith($"\r\n\r\n{LongLine}\r\n", stored, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_replaced_body_is_stored_with_the_header_that_the_milter_saw()
    {
        await using var filter = new ScriptedFilter(async side =>
        {
            // Protocol version 6 and the right to change the body.
            await side.ReadAsync();
            await side.SayAsync(@"O\x00\x00\x00\x06\x00\x00\x00\x02\x00\x00\x00\x00");
            await ScriptedFilter.Answering(new Dictionary<char, string[]> { ['E'] = ["bnew=3D", "c"] })(side);
        });

        var stored = await SendAsync(filter, "bob@far.test");

        Assert.EndsWith("Content-Transfer-Encoding: quoted-printable\r\n\r\nnew=3D", stored, StringComparison.Ordinal);
    }

    /// <returns>The message as it was stored.</returns>
    private async Task<string> SendAsync(ScriptedFilter filter, string to)
    {
        Assert.True(MilterAddress.TryParse(filter.Address, out var milter));
        var options = _node.Node.Options.Smtp.Bindings[0] with
        {
            MessageRateLimit = null, Milters = [new MilterOptions { Address = milter }],
            RelayFrom = [IPNetwork.Parse("192.0.2.0/24")],
        };
        var services = _node.Node.Services;
        var binding = EdgeEndpoints.Smtp(options, "mx.test", services.GetRequiredService<SaslOffer>(), canTls: false);
        var client = new PipeClient(
            _node, binding with { Inspectors = services.GetRequiredService<BindingInspectors>().Of(options) },
            source: IPAddress.Parse("192.0.2.1"));
        await client.ReadAsync();
        foreach (var command in (string[])["HELO x", "MAIL FROM:<a@lines.test>", $"RCPT TO:<{to}>", "DATA"])
        {
            await client.AskAsync(command);
        }

        var reply = await client.AskAsync($"Subject: x\r\n\r\n{LongLine}\r\n.");
        await client.AskAsync("QUIT");
        Assert.StartsWith("250", reply, StringComparison.Ordinal);
        var body = new BodyId(Convert.ToInt64(reply.Trim().Split(' ')[^1], 16));
        var octets = new byte[4096];
        return Encoding.ASCII.GetString(octets, 0, await _node.Node.Store.Bodies.ReadAsync(body, 0, octets, Stop));
    }
}
