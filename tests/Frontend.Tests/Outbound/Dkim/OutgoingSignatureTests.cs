using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Actors.Jobs;
using MailCluster.Admin.Outbound.Dkim;
using MailCluster.Frontend.Admin;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Testing.Dns;
using MailKit.Net.Smtp;
using MailKit.Security;
using Microsoft.Extensions.DependencyInjection;
using MimeKit;
using MimeKit.Cryptography;
using Org.BouncyCastle.Crypto;
using Xunit;

namespace MailCluster.Frontend.Tests.Outbound.Dkim;

/// <summary>Submits mail to a node, receives it as a remote server, and verifies its signatures with MimeKit.</summary>
public sealed partial class OutgoingSignatureTests : IAsyncLifetime
{
    private const string Domain = "example.org";
    private const string User = $"ann@{Domain}";
    private const string Password = "correct horse";

    private readonly LoopbackDns _dns = new();
    private readonly TcpListener _remote = new(IPAddress.Loopback, 0);
    private readonly PublishedKeys _published = new();
    private readonly ShiftedTime _time = new();
    private readonly RunningNode _node;

    public OutgoingSignatureTests() => _node = new() { Resolver = _dns.EndPoint, Time = _time };

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private DkimRotation Rotation => _node.Node.Services.GetRequiredService<DkimRotation>();

    public async ValueTask InitializeAsync()
    {
        _remote.Start();
        _dns.AddExchanger("remote.test", 10, "mx.remote.test");
        _dns.Add("mx.remote.test", "127.0.0.1");
        _node.Settings["Smtp:Bindings:1:Name"] = "submission";
        _node.Settings["Smtp:Bindings:1:Role"] = "Submission";
        _node.Settings["Smtp:Bindings:1:Endpoint"] = "127.0.0.1:0";
        _node.Settings["Smtp:Bindings:1:Tls"] = "None";
        _node.Settings["Smtp:Bindings:1:RequireTlsForPlaintextAuth"] = "false";
        _node.Settings["Outbound:Enabled"] = "true";
        _node.Settings["Outbound:AllowedNetworks:0"] = "127.0.0.1/32";
        _node.Settings["Outbound:Port"] = $"{((IPEndPoint)_remote.LocalEndpoint).Port}";
        await _node.InitializeAsync();
        // The test takes the job's steps itself.
        await _node.Node.Services.GetRequiredService<JobRunner>().DisposeAsync();
        await _node.Node.Store.Directory.AddDomainAsync("tenant", Domain, Cancelled);
        await RunAsync(null, "user", "add", User, "--password", Password);
    }

    public async ValueTask DisposeAsync()
    {
        _remote.Dispose();
        await _node.DisposeAsync();
        await _dns.DisposeAsync();
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Mail_verifies_through_an_import_a_change_of_algorithms_and_a_rotation()
    {
        // The record comes from the key itself, as the domain's previous server would have published it.
        using var rsa = RSA.Create(2048);
        Publish($"mail._domainkey.{Domain}", $"v=DKIM1; p={Convert.ToBase64String(rsa.ExportSubjectPublicKeyInfo())}");
        await RunAsync(rsa.ExportRSAPrivateKeyPem(), "domain", "key", "import", Domain, "mail", "-");
        Assert.Equal(["mail"], await SendAndVerifyAsync());

        await RunAsync(null, "domain", "key", "settings", Domain, "--algorithms", "both");
        Assert.Equal(["mail"], await SendAndVerifyAsync());
        var second = await PublishPendingAsync();
        await RunAsync(null, "domain", "dns", Domain);
        Assert.Equal([second, "mail"], await SendAndVerifyAsync());

        await RunAsync(null, "domain", "key", "settings", Domain, "--algorithms", "rsa", "--rotate-days", "90");
        Assert.Equal(["mail"], await SendAndVerifyAsync());

        await RotateAfterAsync(TimeSpan.FromDays(91));
        Assert.Equal(["mail"], await SendAndVerifyAsync());
        var successor = await PublishPendingAsync();
        await RotateAfterAsync(TimeSpan.FromHours(2));
        Assert.Equal([successor], await SendAndVerifyAsync());
    }

    [GeneratedRegex(@"\ss=([^;]+);")]
    private static partial Regex Selector();

    private async Task RotateAfterAsync(TimeSpan time)
    {
        _time.Shift += time;
        Assert.Equal(TimeSpan.Zero, await Rotation.StepAsync(Cancelled));
    }

    private void Publish(string name, string text)
    {
        _dns.AddText(name, [.. text.Chunk(255).Select(static part => new string(part))]);
        _published.Records[name] = text;
    }

    /// <returns>The key's selector.</returns>
    private async Task<string> PublishPendingAsync()
    {
        using var client = _node.Client();
        var view = await client.GetFromJsonAsync<SigningKeysView>($"/admin/v1/domains/{Domain}/keys", Cancelled);
        var key = Assert.Single(view!.Keys, static key => key.State == DkimKeyState.Pending);
        Publish(key.RecordName, key.RecordText);
        return key.Selector;
    }

    /// <returns>The sorted selectors of the message's signatures, all of which are valid.</returns>
    private async Task<string[]> SendAndVerifyAsync()
    {
        // The node caches a domain's keys for a minute.
        _time.Elapsed += TimeSpan.FromSeconds(61);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(Cancelled);
        timeout.CancelAfter(TimeSpan.FromMinutes(2));
        var receiving = ReceiveAsync(timeout.Token);
        var port = _node.Node.Listeners.Single(static listener => listener.Binding == "submission").Endpoint.Port;
        using (var client = new SmtpClient())
        {
            using var sent = new MimeMessage(
                [MailboxAddress.Parse(User)], [MailboxAddress.Parse("bob@remote.test")], "Signed",
                new TextPart { Text = "Hello." });
            client.LocalEndPoint = TestClient.EndPoint;
            await client.ConnectAsync("127.0.0.1", port, SecureSocketOptions.None, timeout.Token);
            await client.AuthenticateAsync(User, Password, timeout.Token);
            await client.SendAsync(sent, timeout.Token);
            await client.DisconnectAsync(quit: true, timeout.Token);
        }

        using var stream = new MemoryStream(await receiving);
        using var message = await MimeMessage.LoadAsync(stream, Cancelled);
        var verifier = new DkimVerifier(_published);
        verifier.Enable(DkimSignatureAlgorithm.Ed25519Sha256);
        var signatures = message.Headers.Where(static field => field.Id == HeaderId.DkimSignature).ToList();
        Assert.All(signatures, field => Assert.True(verifier.Verify(message, field, Cancelled), field.Value));
        return
        [
            .. signatures.Select(static field => Selector().Match(field.Value).Groups[1].Value)
                .Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>Accepts one message and closes the connection.</summary>
    private async Task<byte[]> ReceiveAsync(CancellationToken stop)
    {
        using var connection = await _remote.AcceptTcpClientAsync(stop);
        var stream = connection.GetStream();
        using var reader = new StreamReader(stream, Encoding.Latin1);
        await stream.WriteAsync("220 mx.remote.test\r\n"u8.ToArray(), stop);
        while (await ReadAsync() != "DATA")
        {
            await stream.WriteAsync("250 OK\r\n"u8.ToArray(), stop);
        }

        await stream.WriteAsync("354 Go on\r\n"u8.ToArray(), stop);
        var text = new StringBuilder();
        while (await ReadAsync() is not "." and var line)
        {
            text.Append(line).Append("\r\n");
        }

        await stream.WriteAsync("250 OK\r\n"u8.ToArray(), stop);
        return Encoding.Latin1.GetBytes(text.ToString());

        async Task<string> ReadAsync() => await reader.ReadLineAsync(stop) ?? throw new EndOfStreamException();
    }

    private async Task RunAsync(string? input, params string[] arguments)
    {
        var run = await CommandRun.AsPersonAsync(input, CommandRun.To(_node, arguments));
        Assert.True(run.Code == 0, run.Error);
    }

    private sealed class PublishedKeys : DkimPublicKeyLocatorBase
    {
        public Dictionary<string, string> Records { get; } = [];

        public override AsymmetricKeyParameter LocatePublicKey(
            string methods, string domain, string selector, CancellationToken cancellationToken = default) =>
            GetPublicKey(Records[$"{selector}._domainkey.{domain}"]);

        public override Task<AsymmetricKeyParameter> LocatePublicKeyAsync(
            string methods, string domain, string selector, CancellationToken cancellationToken = default) =>
            Task.FromResult(LocatePublicKey(methods, domain, selector, cancellationToken));
    }

    private sealed class ShiftedTime : TimeProvider
    {
        public TimeSpan Shift { get; set; }

        public TimeSpan Elapsed { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Shift;

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Elapsed.TotalSeconds * TimestampFrequency);
    }
}
