using System.Diagnostics.Metrics;
using MailCluster.Actors.Runtime;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Wiring;

/// <summary>Logging and metrics, which all other services need. They are created first and disposed last.</summary>
internal sealed class Foundation : IDisposable
{
    private readonly ServiceProvider _services;
    private readonly LineLoggerProvider _lines;
    private TelemetryExport? _telemetry;

    private Foundation(ServiceProvider services, LineLoggerProvider lines, Reloadable<LogOptions> log)
    {
        Log = log;
        _services = services;
        _lines = lines;
        Loggers = services.GetRequiredService<ILoggerFactory>();
        Meters = services.GetRequiredService<IMeterFactory>();
        // Create the exporter before any instrument, so that it sees all of them.
        Exporter = new PrometheusExporter(Meters, Loggers.CreateLogger<PrometheusExporter>());
        ProcessMetrics.Observe(Meters.Create(PrometheusExporter.MeterName));
    }

    public Reloadable<LogOptions> Log { get; }

    public ILoggerFactory Loggers { get; }

    public IMeterFactory Meters { get; }

    public PrometheusExporter Exporter { get; }

    /// <summary>Starts exporting traces and metrics, if a collector is configured. Call it only once.</summary>
    public void Export(TelemetryOptions options, string node) => _telemetry = TelemetryExport.Start(options, node);

    public static Foundation Make(LogOptions options, Stream output, TimeProvider time)
    {
        var log = new Reloadable<LogOptions>(options);
        var lines = new LineLoggerProvider(log, output, time);
        var services = new ServiceCollection();
        services.AddMetrics();
        services.AddLogging(logging => logging
            .AddFilter(level => level >= log.Value.Level)
            // ASP.NET Core's request and connection logs would duplicate ours.
            .AddFilter("Microsoft", level => level >= LogLevel.Warning && level >= log.Value.Level)
            // The command reports a failed start or shutdown itself, without a stack trace.
            .AddFilter("Microsoft.Extensions.Hosting.Internal.Host", LogLevel.Critical)
            .AddProvider(lines));
        return new Foundation(services.BuildServiceProvider(), lines, log);
    }

    public void Dispose()
    {
        _telemetry?.Dispose();
        Exporter.Dispose();
        _services.Dispose();
        // The container does not dispose instances that it did not create. This flushes the last lines.
        _lines.Dispose();
    }
}
