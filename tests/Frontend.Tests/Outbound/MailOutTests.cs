using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Edge;
using MailCluster.Remote;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Testing.Dns;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Outbound;

/// <summary>
/// A sending node, a node that receives mail for far.test and checks its senders, and their DNS server.
/// </summary>
public sealed class TwoNodes : IAsyncLifetime
{
    public LoopbackDns Dns { get; } = new();

    public RunningNode Near { get; private set; } = null!;

    public RunningNode Far { get; private set; } = null!;

    public async ValueTask InitializeAsync()
    {
        Dns.AddExchanger("far.test", 10, "mx.far.test");
        Dns.Add("mx.far.test", "127.0.0.1", "::1");
        Far = new RunningNode
        {
            Resolver = Dns.EndPoint,
            Settings = { ["Node:Name"] = "mx.far.test", ["Smtp:Bindings:0:SenderChecks"] = "Report" },
        };
        await Far.InitializeAsync();
        var gateway = Far.Node.Listeners.First(listener => listener.Binding == "gateway").Endpoint;
        Near = new RunningNode
        {
            Resolver = Dns.EndPoint,
            Settings =
            {
                ["Outbound:Enabled"] = "true", ["Outbound:AddressFamilies"] = "V4Only", ["Outbound:MtaSts"] = "false",
                ["Outbound:AllowedNetworks:0"] = "127.0.0.0/8", ["Outbound:AllowedNetworks:1"] = "::1/128",
                ["Outbound:Port"] = $"{IPEndPoint.Parse($"{gateway}").Port}",
            },
        };
        await Near.InitializeAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Near.DisposeAsync();
        await Far.DisposeAsync();
        await Dns.DisposeAsync();
    }
}

/// <summary>Tests outbound mail end to end, from the operator's commands to the remote user's mailbox.</summary>
public sealed class MailOutTests(TwoNodes nodes) : IClassFixture<TwoNodes>
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Tier", "full")]
    public async Task Keys_sign_once_published_and_a_remote_server_verifies_the_signature()
    {
        await AddUsersAsync(nodes.Near, "signed.test", "ann");
        await AddUsersAsync(nodes.Far, "far.test", "reader");
        var missing = await KeyRecordsAsync("missing");
        Assert.Equal(2, missing.Count);
        Assert.Equal(2, await CountKeysAsync("not yet"));

        missing.ForEach(record => nodes.Dns.AddText(
            record.Name, [.. record.Wanted.Chunk(255).Select(static part => new string(part))]));
        Assert.Equal(missing, await KeyRecordsAsync("right"));
        Assert.Equal(2, await CountKeysAsync("yes"));
        await SendAsync("ann@signed.test", "reader@far.test", isSubmitted: true);

        var message = await FirstMessageAsync("reader@far.test");
        Assert.Equal(2, message.AsSpan().Count("dkim=pass header.d=signed.test"));

        await RunAsync("domain", "key", "remove", "signed.test", missing[0].Name.Split('.')[0]);
        Assert.Equal(1, await CountKeysAsync("yes"));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Keys_that_are_added_do_not_sign_yet()
    {
        await AddUsersAsync(nodes.Near, "added.test", "ann");

        var added = await RunAsync("domain", "key", "add", "added.test");

        Assert.Equal(2, added.AsSpan().Count("\tnot yet\n"));
    }

    [Fact]
    public async Task Two_messages_get_one_automatic_reply_which_is_sent_under_the_tenant()
    {
        await AddUsersAsync(nodes.Near, "away.test", "ann");
        await AddUsersAsync(nodes.Far, "far.test", "first", "twice");
        await RunAsync("user", "reply", "ann@away.test", "--text", "Back on Monday");
        while (await StatAsync("first@far.test") == "0")
        {
            // The node loads a new out-of-office reply in the background, so retry until it applies.
            await SendAsync("first@far.test", "ann@away.test");
        }

        await SendAsync("twice@far.test", "ann@away.test");
        await SendAsync("twice@far.test", "ann@away.test");

        // Replies are created in order. This last one stays queued, because its DNS lookup fails.
        nodes.Dns.SetFault("silent.test", DnsFault.ServerFailure);
        await SendAsync("last@silent.test", "ann@away.test");
        var store = nodes.Near.Node.Store;
        QueueKey? left = null;
        while (left?.Domain != "silent.test")
        {
            left = await store.Spool.ListAsync(new(), default, 10, Cancelled) is [var only] ? only.Remote?.Queue : null;
        }

        var reply = await FirstMessageAsync("twice@far.test");
        Assert.Equal("1", await StatAsync("twice@far.test"));
        Assert.Contains("Return-Path: <>\r\n", reply, StringComparison.Ordinal);
        Assert.Contains("\r\nAuto-Submitted: auto-replied", reply, StringComparison.Ordinal);
        Assert.Contains("Back on Monday", reply, StringComparison.Ordinal);
        Assert.Equal((await store.Directory.FindDomainAsync("away.test", Cancelled))!.Tenant, left.Value.Tenant);
    }

    [Fact]
    public async Task An_IP_address_family_can_be_disabled()
    {
        var route = await nodes.Near.Node.Services.GetRequiredService<IRouteFinder>()
            .FindAsync(new QueueKey("far.test", default), Cancelled);

        Assert.Equal([IPAddress.Loopback], Assert.IsType<RouteAnswer.Hosts>(route).InOrder[0].Addresses);
    }

    private static async Task AddUsersAsync(RunningNode node, string domain, params string[] names)
    {
        var keys = ScramSha256.Derive("secret", RandomNumberGenerator.GetBytes(16), 4096);
        await node.Node.Store.Directory.AddDomainAsync(domain, domain, Cancelled);
        await node.Node.Store.Directory.AddAccountsAsync(
            domain, [.. names.Select(name => (name, (ScramKeys?)keys))], Cancelled);
    }

    private async Task<string> RunAsync(params string[] words)
    {
        var run = await CommandRun.ToAsync(nodes.Near, words);
        Assert.True(run.Code == 0, run.Error);
        return run.Output;
    }

    private async Task<int> CountKeysAsync(string signs) =>
        (await RunAsync("domain", "key", "list", "signed.test")).AsSpan().Count($"\t{signs}\n");

    private async Task<List<(string Name, string Wanted)>> KeyRecordsAsync(string state)
    {
        using var found = JsonDocument.Parse(await RunAsync("domain", "dns", "signed.test", "--json"));
        return
        [
            .. found.RootElement.GetProperty("records").EnumerateArray()
                .Where(record => record.GetProperty("state").GetString() == state)
                .Select(static record =>
                    (Name: record.GetProperty("name").GetString()!, record.GetProperty("wanted").GetString()!))
                .Where(static record => record.Name.Contains("._domainkey.", StringComparison.Ordinal)),
        ];
    }

    private async Task SendAsync(string from, string to, bool isSubmitted = false)
    {
        Cancelled.ThrowIfCancellationRequested();
        var role = isSubmitted ? SmtpRole.Submission : SmtpRole.Gateway;
        var options = SmtpBindingOptions.Demo("near", role, BindingTls.None, 0) with
        {
            RequireTlsForPlaintextAuth = false, MessageRateLimit = null, TarpitInterval = TimeSpan.Zero,
        };
        var sasl = nodes.Near.Node.Services.GetRequiredService<SaslOffer>();
        var client = new PipeClient(nodes.Near, EdgeEndpoints.Smtp(options, "mx.near.test", sasl, canTls: false));
        await client.ReadAsync();
        await client.SendAsync("EHLO client.test\r\n");
        await client.ReadRepliesAsync(1);
        if (isSubmitted)
        {
            await client.AskAsync($"AUTH PLAIN {Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{from}\0secret"))}");
        }

        await client.AskAsync($"MAIL FROM:<{from}>");
        Assert.StartsWith("250", await client.AskAsync($"RCPT TO:<{to}>"), StringComparison.Ordinal);
        await client.AskAsync("DATA");
        Assert.StartsWith(
            "250", await client.AskAsync($"From: {from}\r\nTo: {to}\r\nSubject: x\r\n\r\ntext\r\n."),
            StringComparison.Ordinal);
        await client.AskAsync("QUIT");
    }

    private async Task<string> FirstMessageAsync(string user)
    {
        while (await StatAsync(user) == "0")
        {
            Cancelled.ThrowIfCancellationRequested();
        }

        return await AskAsync(user, "RETR 1", "\r\n.\r\n");
    }

    /// <summary>Returns the number of messages that the user has on the receiving node.</summary>
    private async Task<string> StatAsync(string user) => (await AskAsync(user, "STAT", "\r\n")).Split(' ')[1];

    private async Task<string> AskAsync(string user, string command, string end)
    {
        var client = PipeClient.Pop3(nodes.Far);
        await client.ReadAsync();
        await client.AskAsync($"USER {user}");
        Assert.StartsWith("+OK", await client.AskAsync("PASS secret"), StringComparison.Ordinal);
        var answer = await client.AskAsync(command, end);
        await client.AskAsync("QUIT");
        return answer;
    }
}
