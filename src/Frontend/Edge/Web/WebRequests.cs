using MailCluster.Admin.Http;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Wiring;
using MailCluster.Intake.Http;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Frontend.Edge.Web;

/// <summary>
/// Hands each request of a public web listener to its <see cref="WebArea"/> or to the admin API. Any other path gets
/// 404. Requests on Http.Endpoint pass through. JMAP is one such area, and <see cref="JmapComposition"/> builds it.
/// </summary>
internal sealed class WebRequests(
    MailClusterOptions options, IEnumerable<WebArea> areas, WebMetrics metrics, IServiceProvider services)
{
    private readonly MountedArea[] _areas =
        [.. areas.OrderBy(static area => area.Order).Select(area => new MountedArea(area, services))];

    private readonly Dictionary<string, ForwardedHeadersMiddleware> _forwarders = options.Web.Bindings
        .Select(binding => binding with
        {
            ForwardedHeadersFrom = [.. binding.ForwardedHeadersFrom, .. options.Accounts.TrustedNetworks],
        })
        .Where(static binding => !binding.ForwardedHeadersFrom.IsEmpty)
        .ToDictionary(static binding => binding.Name, ForwardersOf);

    private readonly Lazy<NodeStatus> _status = new(services.GetRequiredService<NodeStatus>);

    public Task InvokeAsync(HttpContext context, RequestDelegate next) =>
        WebListener.Of(context) is { } listener ? ServeAsync(context, listener, next) : next(context);

    private static ForwardedHeadersMiddleware ForwardersOf(WebBindingOptions binding)
    {
        // Without a limit, the entries are read from the right up to the first address that is not trusted.
        var trusted = new ForwardedHeadersOptions
        {
            ForwardedHeaders = ForwardedHeaders.XForwardedFor | ForwardedHeaders.XForwardedProto, ForwardLimit = null,
        };
        trusted.KnownProxies.Clear();
        trusted.KnownIPNetworks.Clear();
        foreach (var network in binding.ForwardedHeadersFrom)
        {
            trusted.KnownIPNetworks.Add(network);
        }

        return new(
            static _ => Task.CompletedTask, NullLoggerFactory.Instance,
            Microsoft.Extensions.Options.Options.Create(trusted));
    }

    /// <summary>Handles the failures that any client can cause, which would otherwise be logged as errors.</summary>
    private static async Task RunAsync(RequestDelegate handler, HttpContext context)
    {
        try
        {
            await handler(context);
        }
        catch (Exception e) when (e is ConnectionResetException or ConnectionAbortedException)
        {
            if (!context.Response.HasStarted)
            {
                context.Response.StatusCode = StatusCodes.Status499ClientClosedRequest;
            }

            context.Abort();
        }
        catch (IOException e) when (e.InnerException is OverflowException)
        {
            throw new BadHttpRequestException("A chunk size is too large.", e);
        }
    }

    /// <summary>Request.Host throws for a malformed A-label, which Kestrel does not check.</summary>
    private static bool HasValidHost(HttpRequest request)
    {
        try
        {
            _ = request.Host;
            return true;
        }
        catch (ArgumentException)
        {
            return false;
        }
    }

    private async Task ServeAsync(HttpContext context, WebListener listener, RequestDelegate adminApi)
    {
        // Leave the socket's thread, which also runs mail sessions.
        await Task.Yield();
        _forwarders.GetValueOrDefault(listener.Name)?.ApplyForwarders(context);
        if (context.Connection.RemoteIpAddress is { IsIPv4MappedToIPv6: true } mapped)
        {
            context.Connection.RemoteIpAddress = mapped.MapToIPv4();
        }

        context.Response.Headers.XContentTypeOptions = "nosniff";
        if (_status.Value.IsDraining)
        {
            // The client's next connection then reaches another node.
            context.Response.Headers.Connection = "close";
        }

        if (!HasValidHost(context.Request))
        {
            context.Response.StatusCode = StatusCodes.Status400BadRequest;
            return;
        }

        var path = context.Request.Path;
        var area = Array.Find(_areas, mounted => mounted.Area.Serves(context));
        var isApi = path.StartsWithSegments(AdminEndpoints.Prefix) || path.StartsWithSegments("/openapi");
        var areaName = area?.Area.Name ?? (isApi ? "api" : "none");
        context.Response.OnCompleted(() =>
        {
            metrics.Answered(areaName, context.Response.StatusCode);
            return Task.CompletedTask;
        });
        if (area is not null)
        {
            await RunAsync(await area.GetHandlerAsync(), context);
        }
        else if (isApi)
        {
            await RunAsync(adminApi, context);
        }
        else
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
        }
    }

    private sealed class MountedArea(WebArea area, IServiceProvider services)
    {
        private readonly Lock _gate = new();
        private Task<RequestDelegate>? _handler;

        public WebArea Area => area;

        /// <summary>Builds the area at its first request, and again after a failure.</summary>
        public Task<RequestDelegate> GetHandlerAsync()
        {
            lock (_gate)
            {
                if (_handler is null || _handler.IsFaulted)
                {
                    _handler = Task.Run(() => area.Build(services));
                }

                return _handler;
            }
        }
    }
}
