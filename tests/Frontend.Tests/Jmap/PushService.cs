using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace MailCluster.Frontend.Tests.Jmap;

internal sealed record PushedMessage(Dictionary<string, string> Headers, byte[] Body)
{
    public JsonNode Json => JsonNode.Parse(Body)!;
}

/// <summary>A push service on two loopback addresses. The nodes of the tests may reach only the first.</summary>
internal sealed class PushService : IAsyncDisposable
{
    public const string Allowed = "127.0.0.2";

    private readonly ConcurrentDictionary<string, Channel<PushedMessage>> _messages = [];
    private readonly WebApplication _server;

    public PushService()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=push", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Parse(Allowed));
        request.CertificateExtensions.Add(names.Build());
        var now = TimeProvider.System.GetUtcNow();
        var certificate = request.CreateSelfSigned(now.AddDays(-1), now.AddDays(1));
        File.WriteAllText(AuthorityFile, certificate.ExportCertificatePem());
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrelHttpsConfiguration().ConfigureKestrel(options =>
        {
            options.Listen(IPAddress.Parse(Allowed), 0, listen => listen.UseHttps(certificate));
            options.Listen(IPAddress.Loopback, 0, listen => listen.UseHttps(certificate));
        });
        _server = builder.Build();
        _server.Run(ReceiveAsync);
    }

    public string AuthorityFile { get; } = Path.GetTempFileName();

    public string Url => _server.Urls.First();

    public string ForbiddenUrl => _server.Urls.Last();

    /// <summary>The status of the next answer for a device.</summary>
    public ConcurrentDictionary<string, int> NextStatus { get; } = [];

    /// <summary>The Retry-After field of the next answer for a device.</summary>
    public ConcurrentDictionary<string, string> NextRetryAfter { get; } = [];

    /// <summary>The answers for a device wait for this task.</summary>
    public ConcurrentDictionary<string, Task> Delays { get; } = [];

    public Task StartAsync() => _server.StartAsync();

    public Task<PushedMessage> NextAsync(string device) =>
        Of(device).Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(1));

    public int CountUnread(string device) => Of(device).Reader.Count;

    public ValueTask DisposeAsync()
    {
        File.Delete(AuthorityFile);
        return _server.DisposeAsync();
    }

    private Channel<PushedMessage> Of(string device) =>
        _messages.GetOrAdd(device, static _ => Channel.CreateUnbounded<PushedMessage>());

    private async Task ReceiveAsync(HttpContext http)
    {
        using var body = new MemoryStream();
        await http.Request.Body.CopyToAsync(body);
        var device = http.Request.Path.Value![1..];
        http.Response.StatusCode = NextStatus.TryRemove(device, out var status) ? status : 201;
        http.Response.Headers.RetryAfter = NextRetryAfter.TryRemove(device, out var seconds) ? seconds : null;
        var delay = Delays.GetValueOrDefault(device, Task.CompletedTask);
        Of(device).Writer.TryWrite(
            new(http.Request.Headers.ToDictionary(one => one.Key, one => one.Value.ToString()), body.ToArray()));
        await delay.WaitAsync(http.RequestAborted);
    }
}
