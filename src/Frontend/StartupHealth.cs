using System.Net;
using System.Net.Sockets;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Options;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace MailCluster.Frontend;

/// <summary>
/// Answers health probes on Http.Endpoint while the node warms up and opens its store, which can take long when it
/// migrates or waits for a lock. A probe without an answer would restart the node, and the migration with it. The port
/// opens only after a second, so a quick start does not pay for a second web server.
/// </summary>
internal sealed class StartupHealth : IHttpApplication<HttpContext>, IAsyncDisposable
{
    private const string OpeningReason = "the node is starting: it is opening or migrating the store";
    private const string WarmUpReason = "the node is starting: it is warming up";
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _running;
    private readonly Lock _gate = new();
    private readonly HashSet<EndPoint> _bound = [];

    public StartupHealth(MailClusterOptions options, TimeProvider time) => _running = RunAsync(options, time);

    public bool IsWarmingUp { get; set; }

    private string Reason => IsWarmingUp ? WarmUpReason : OpeningReason;

    /// <summary>Returns whether this server got the port, which shows that no other program listens there.</summary>
    public bool HasBound(IPEndPoint endpoint)
    {
        lock (_gate)
        {
            return _bound.Contains(endpoint);
        }
    }

    /// <summary>Closes the port, so that the node can open it. It may be called more than once.</summary>
    public async ValueTask DisposeAsync()
    {
        _ended.TrySetResult();
        await _running;
    }

    public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    public Task ProcessRequestAsync(HttpContext context)
    {
        if (context.Request.Path == "/health/live")
        {
            return context.Response.WriteAsJsonAsync(new HealthReport("live", []), HealthJson.Default.HealthReport);
        }

        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        context.Response.Headers.RetryAfter = "5";
        return context.Request.Path == "/health/ready"
            ? context.Response.WriteAsJsonAsync(new("not ready", [Reason]), HealthJson.Default.HealthReport)
            : WriteProblemAsync(context.Response);
    }

    public void DisposeContext(HttpContext context, Exception? exception)
    {
    }

    private static Task WriteProblemAsync(HttpResponse response)
    {
        response.ContentType = "application/problem+json";
        return response.WriteAsync(
            """{"title":"Service Unavailable","status":503,"detail":"The node is starting. Try again later."}""");
    }

    private async Task RunAsync(MailClusterOptions options, TimeProvider time)
    {
        await _ended.Task.WaitAsync(Delay, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // No probe can know a port that the system picks.
        IPEndPoint[] endpoints = [.. options.Http.Endpoints.Where(endpoint => endpoint.Port != 0)];
        if (_ended.Task.IsCompleted || endpoints.Length == 0)
        {
            return;
        }

        if (options.Store.Kind == StoreKind.Sqlite)
        {
            // On a single node these are the first sockets of the process, and they fix the mode for all later ones.
            EdgeEndpoints.PreferInlineCompletions();
        }

        await ServeAsync(endpoints);
    }

    private Socket Bind(EndPoint endpoint)
    {
        lock (_gate)
        {
            var socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
            _ = _bound.Add(endpoint);
            return socket;
        }
    }

    private async Task ServeAsync(IPEndPoint[] endpoints)
    {
        var kestrel = new KestrelServerOptions { AddServerHeader = false };
        Array.ForEach(endpoints, kestrel.Listen);
        var transport = new SocketTransportOptions { CreateBoundListenSocket = Bind };
        var sockets = new SocketTransportFactory(
            new OptionsWrapper<SocketTransportOptions>(transport), NullLoggerFactory.Instance);
        using var server = new KestrelServer(
            new OptionsWrapper<KestrelServerOptions>(kestrel), sockets, NullLoggerFactory.Instance);
        try
        {
            await server.StartAsync(this, CancellationToken.None);
        }
        catch (Exception failure) when (failure is IOException or SocketException)
        {
            // The node reports this error when it opens the same port.
            return;
        }

        await _ended.Task;
        using var timeout = new CancellationTokenSource(Delay);
        await server.StopAsync(timeout.Token);
    }
}
