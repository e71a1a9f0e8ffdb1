using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.Tests.Dns;

/// <summary>A meter factory whose counters a test can read, such as "mailcluster.dns.lookups mx found".</summary>
internal sealed class Measured : IMeterFactory
{
    private readonly ConcurrentDictionary<string, long> _counts = new();
    private readonly MeterListener _listener = new();
    private readonly List<Meter> _meters = [];

    public Measured()
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (_meters.Contains(instrument.Meter))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<long>((instrument, count, tags, _) =>
        {
            var series = instrument.Name;
            foreach (var tag in tags)
            {
                series += " " + tag.Value;
            }

            _counts.AddOrUpdate(series, count, (_, before) => before + count);
        });
        _listener.Start();
        Dns = new DnsMetrics(this);
    }

    public DnsMetrics Dns { get; }

    public long this[string series] => _counts.GetValueOrDefault(series);

    public Meter Create(MeterOptions options)
    {
        options.Scope = this;
        var meter = new Meter(options);
        _meters.Add(meter);
        return meter;
    }

    public void Dispose()
    {
        _listener.Dispose();
        _meters.ForEach(static meter => meter.Dispose());
    }
}
