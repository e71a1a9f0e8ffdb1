using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Prometheus;

namespace MailCluster.Frontend.Observability;

/// <summary>
/// Passes the measurements of one node's "MailCluster" meter to prometheus-net. The library's MeterAdapter is not used,
/// because it prefixes names with the meter's name, omits units and "_total", and turns counters into gauges.
/// </summary>
internal sealed class PrometheusExporter : IDisposable
{
    public const string MeterName = "MailCluster";

    private readonly MeterListener _listener = new();
    private readonly ConcurrentDictionary<string, MetricFamily> _families = new();
    private readonly MetricFactory _factory;
    private readonly SemaphoreSlim _reader = new(1);
    private readonly ILogger _log;
    private long _readings;

    /// <param name="meters">Only this factory's meters are exported, so several nodes can share a process.</param>
    public PrometheusExporter(IMeterFactory meters, ILogger<PrometheusExporter> log)
    {
        _log = log;
        _factory = Metrics.WithCustomRegistry(Registry);
        // Exemplars would allocate for each measurement, and format 0.0.4 cannot represent them.
        _factory.ExemplarBehavior = ExemplarBehavior.NoExemplars();
        Registry.AddBeforeCollectCallback(ReadAsync);
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == MeterName
                && (instrument.Meter.Scope is null || ReferenceEquals(instrument.Meter.Scope, meters)))
            {
                listener.EnableMeasurementEvents(instrument, Publish(instrument));
            }
        };
        _listener.SetMeasurementEventCallback<long>((_, value, tags, family) => Measure(family, value, tags));
        _listener.SetMeasurementEventCallback<int>((_, value, tags, family) => Measure(family, value, tags));
        _listener.SetMeasurementEventCallback<double>((_, value, tags, family) => Measure(family, value, tags));
        _listener.SetMeasurementEventCallback<float>((_, value, tags, family) => Measure(family, value, tags));
        _listener.Start();
    }

    /// <summary>The text that /metrics serves.</summary>
    public CollectorRegistry Registry { get; } = Metrics.NewCustomRegistry();

    /// <summary>Returns all metrics that /metrics can report, sorted by name.</summary>
    public IReadOnlyList<(string Name, MetricKind Kind, string Help)> Catalog() =>
        [.. _families.Values.OrderBy(family => family.Name, StringComparer.Ordinal)
            .Select(family => (family.Name, family.Kind, family.Help))];

    public void Dispose()
    {
        _listener.Dispose();
        _reader.Dispose();
    }

    private static void Measure(object? family, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags) =>
        ((MetricFamily)family!).Find(tags).Measure(value);

    /// <summary>
    /// Instruments with the same name share one family, because a name may appear only once in the output.
    /// </summary>
    private MetricFamily Publish(Instrument instrument)
    {
        var family = new MetricFamily(instrument, _factory);
        return _families.GetOrAdd(family.Name, family);
    }

    /// <summary>
    /// Reads the observable instruments before a scrape. Only one reading runs at a time, and it serves all scrapes
    /// that arrived before it began.
    /// </summary>
    private async Task ReadAsync(CancellationToken cancellationToken)
    {
        var before = Volatile.Read(ref _readings);
        await _reader.WaitAsync(cancellationToken);
        try
        {
            if (_readings > before)
            {
                return;
            }

            Volatile.Write(ref _readings, _readings + 1);
            Read();
        }
        finally
        {
            _reader.Release();
        }
    }

    private void Read()
    {
        try
        {
            _listener.RecordObservableInstruments();
        }
        catch (AggregateException faults)
        {
            // Some instruments threw exceptions. The others were still read.
            ObservabilityLog.InstrumentsUnread(_log, faults);
        }

        foreach (var (_, family) in _families)
        {
            family.AddKnown();
            family.HideUnlessMeasured();
        }
    }
}
