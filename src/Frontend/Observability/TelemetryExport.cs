using MailCluster.Actors;
using MailCluster.Frontend.Options;
using OpenTelemetry;
using OpenTelemetry.Exporter;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace MailCluster.Frontend.Observability;

/// <summary>
/// Exports traces and metrics to an OpenTelemetry collector. Metrics keep their instrument names, as OpenTelemetry
/// specifies. A collector that exports to Prometheus converts them to the names used in /metrics.
/// </summary>
internal sealed class TelemetryExport : IDisposable
{
    private const string Endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT";
    private const string TracesEndpoint = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT";
    private const string MetricsEndpoint = "OTEL_EXPORTER_OTLP_METRICS_ENDPOINT";

    /// <summary>The shutdown timeout. An unresponsive collector must not delay the exit of a drained node.</summary>
    private const int LastMilliseconds = 3000;

    private readonly TracerProvider? _traces;
    private readonly MeterProvider? _metrics;

    private TelemetryExport(TelemetryOptions options, string node)
    {
        // The environment detector comes last, so that OTEL_* variables can override the service and node names.
        void Describe(ResourceBuilder resource) => resource.Clear()
            .AddService("mailcluster", serviceVersion: ProgramVersion.Text, serviceInstanceId: node).AddTelemetrySdk()
            .AddEnvironmentVariableDetector();

        if (IsWanted(options, TracesEndpoint))
        {
            var builder = Sdk.CreateTracerProviderBuilder().AddSource(MailSpans.SourceName).ConfigureResource(Describe);
            if (!IsSet("OTEL_TRACES_SAMPLER"))
            {
                builder.SetSampler(new ParentBasedSampler(
                    new TraceIdRatioBasedSampler(options.TracesPerThousand / 1000.0)));
            }

            _traces = builder.AddOtlpExporter(export => Direct(export, options, TracesEndpoint, "traces")).Build();
        }

        if (IsWanted(options, MetricsEndpoint))
        {
            _metrics = Sdk.CreateMeterProviderBuilder().AddMeter(PrometheusExporter.MeterName)
                .ConfigureResource(Describe)
                .AddOtlpExporter(export => Direct(export, options, MetricsEndpoint, "metrics")).Build();
        }
    }

    /// <summary>Returns null if no endpoint is configured or the SDK is disabled.</summary>
    public static TelemetryExport? Start(TelemetryOptions options, string node) =>
        !(bool.TryParse(Environment.GetEnvironmentVariable("OTEL_SDK_DISABLED"), out var isDisabled) && isDisabled)
            && (IsWanted(options, TracesEndpoint) || IsWanted(options, MetricsEndpoint))
            ? new TelemetryExport(options, node)
            : null;

    public void Dispose()
    {
        _traces?.Shutdown(LastMilliseconds);
        _metrics?.Shutdown(LastMilliseconds);
        _traces?.Dispose();
        _metrics?.Dispose();
    }

    private static bool IsWanted(TelemetryOptions options, string own) =>
        options.OtlpEndpoint is not null || IsSet(Endpoint) || IsSet(own);

    private static bool IsSet(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 };

    /// <summary>Applies the configured endpoint, unless the environment sets one.</summary>
    private static void Direct(OtlpExporterOptions export, TelemetryOptions options, string own, string signal)
    {
        if (options.OtlpEndpoint is not { } endpoint || IsSet(Endpoint) || IsSet(own))
        {
            return;
        }

        var isHttp = options.OtlpProtocol == OtlpProtocol.HttpProtobuf;
        export.Protocol = isHttp ? OtlpExportProtocol.HttpProtobuf : OtlpExportProtocol.Grpc;
        export.Endpoint = isHttp ? new Uri($"{endpoint.ToString().TrimEnd('/')}/v1/{signal}") : endpoint;
    }
}
