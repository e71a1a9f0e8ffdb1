using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace MailCluster.Integration.Support;

/// <param name="Node">The sender's service.instance.id.</param>
internal sealed record ReceivedSpan(string Node, string Trace, string Id, string Parent, string Name);

/// <summary>An OpenTelemetry collector that accepts OTLP over HTTP and keeps the data that tests check.</summary>
internal sealed class Collector : IDisposable
{
    private readonly WebApplication _app;
    private readonly ConcurrentQueue<ReceivedSpan> _spans = new();
    private readonly ConcurrentDictionary<(string Node, string Metric), bool> _metrics = new();

    public Collector(IPAddress address)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        ListenOptions? listener = null;
        builder.Services.AddRoutingCore();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(
            kestrel => kestrel.Listen(address, 0, options => listener = options));
        _app = builder.Build();
        _app.MapPost("/v1/traces", (HttpContext context) => TakeAsync(context, TakeSpans));
        _app.MapPost("/v1/metrics", (HttpContext context) => TakeAsync(context, TakeMetrics));
        _app.StartAsync().GetAwaiter().GetResult();
        Url = $"http://{listener!.IPEndPoint}";
    }

    public string Url { get; }

    public IReadOnlyCollection<ReceivedSpan> Spans => _spans;

    public bool HasMetric(string node, string name) => _metrics.ContainsKey((node, name));

    public void Dispose() => _app.DisposeAsync().AsTask().GetAwaiter().GetResult();

    private static async Task TakeAsync(HttpContext context, Action<ByteString> take)
    {
        take(await ByteString.FromStreamAsync(context.Request.Body, context.RequestAborted));
        context.Response.ContentType = "application/x-protobuf";
    }

    /// <summary>Parses an ExportTraceServiceRequest (opentelemetry-proto) by field number.</summary>
    private void TakeSpans(ByteString request)
    {
        foreach (ByteString resource in Fields(request, 1))
        {
            string node = NodeOf(resource);
            foreach (ByteString span in Fields(resource, 2).SelectMany(scope => Fields(scope, 2)))
            {
                _spans.Enqueue(new(node, Hex(span, 1), Hex(span, 2), Hex(span, 4), Text(span, 5)));
            }
        }
    }

    /// <summary>Reads the metric names from an ExportMetricsServiceRequest.</summary>
    private void TakeMetrics(ByteString request)
    {
        foreach (ByteString resource in Fields(request, 1))
        {
            string node = NodeOf(resource);
            foreach (ByteString metric in Fields(resource, 2).SelectMany(scope => Fields(scope, 2)))
            {
                _metrics[(node, Text(metric, 1))] = true;
            }
        }
    }

    private static string NodeOf(ByteString resource) => Fields(resource, 1)
        .SelectMany(attributes => Fields(attributes, 1)).Where(pair => Text(pair, 1) == "service.instance.id")
        .Select(pair => Text(Fields(pair, 2)[0], 1)).FirstOrDefault("");

    private static string Hex(ByteString message, int field) =>
        Fields(message, field) is [var octets, ..] ? Convert.ToHexStringLower(octets.Span) : "";

    private static string Text(ByteString message, int field) =>
        Fields(message, field) is [var octets, ..] ? Encoding.UTF8.GetString(octets.Span) : "";

    private static List<ByteString> Fields(ByteString message, int field)
    {
        List<ByteString> found = [];
        CodedInputStream input = message.CreateCodedInput();
        while (input.ReadTag() is not 0 and var tag)
        {
            if (tag == ((uint)field << 3 | 2))
            {
                found.Add(input.ReadBytes());
            }
            else
            {
                input.SkipLastField();
            }
        }

        return found;
    }
}
