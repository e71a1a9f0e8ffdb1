using System.Diagnostics.Metrics;
using BenchmarkDotNet.Attributes;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Shards;
using MailCluster.Shared;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using ActorSystem = Akka.Actor.ActorSystem;

namespace MailCluster.Benchmarks;

/// <summary>
/// Measures the cost of a connection and of a message on the node that owns the client address. To run it on one core:
/// taskset -c 1 dotnet run -c Release --project benchmarks -- --filter '*SourceLimits*' --job short --inProcess
/// </summary>
[MemoryDiagnoser]
public class SourceLimitsBenchmarks : IAsyncDisposable, IMeterFactory
{
    private const string Binding = "gateway";
    private const int Sources = 10_000;

    private static readonly SourceKey Full = new(false, 1);

    private ActorSystem _system = null!;
    private SourceLimits _limits = null!;
    private MeterListener _listener = null!;
    private ulong _next;
    private long _connection;

    [GlobalSetup]
    public async Task Setup()
    {
        _system = PoolActors.Start(this);
        _limits = new SourceLimits(
            new ShardActors(_system), new SourceLimitOptions { HashSecret = 4711 }, new LimitsMetrics(this),
            NullLoggerFactory.Instance);

        // As in a node, where the exporter listens to every instrument.
        _listener = new MeterListener { InstrumentPublished = (it, self) => self.EnableMeasurementEvents(it) };
        _listener.Start();
        for (var i = 0ul; i < Sources; i++)
        {
            // An actor's first reply is asynchronous. Later replies are ready when the call returns.
            await _limits.AdmitAsync(Binding, new SourceKey(true, i), ++_connection, 20);
            _limits.Release(Binding, new SourceKey(true, i), _connection);
        }

        await _limits.AdmitAsync(Binding, Full, ++_connection, 1);
    }

    [GlobalCleanup]
    public Task Cleanup() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await _system.Terminate();
        _listener.Dispose();
    }

    public Meter Create(MeterOptions options) => new(options);

    public void Dispose() => GC.SuppressFinalize(this);

    /// <summary>Admits and releases a connection from one of 10,000 addresses whose actors already exist.</summary>
    [Benchmark]
    public void AdmitAndRelease()
    {
        var source = new SourceKey(true, _next++ % Sources);
        Verdict(_limits.AdmitAsync(Binding, source, ++_connection, 20), Admission.Admitted);
        _limits.Release(Binding, source, _connection);
    }

    /// <summary>Admits a connection from a new address. At the limit, another address's actor is evicted.</summary>
    [Benchmark]
    public void AdmitAndReleaseNewSource()
    {
        var source = new SourceKey(true, 1_000_000 + _next++);
        Verdict(_limits.AdmitAsync(Binding, source, ++_connection, 20), Admission.Admitted);
        _limits.Release(Binding, source, _connection);
    }

    /// <summary>Refuses an address that is at its limit. The cache answers, except once a second.</summary>
    [Benchmark]
    public void Refuse() => Verdict(_limits.AdmitAsync(Binding, Full, ++_connection, 1), Admission.TooMany);

    [Benchmark]
    public void TakeMessage()
    {
        var key = RateKey.Of(new SourceKey(true, _next++ % Sources));
        Verdict(_limits.TakeMessageAsync(Binding, key, int.MaxValue), RateVerdict.Taken);
    }

    private static void Verdict<T>(ValueTask<T> answer, T expected)
    {
        if (!answer.IsCompletedSuccessfully || !EqualityComparer<T>.Default.Equals(answer.Result, expected))
        {
            throw new InvalidOperationException("Not the verdict that was to be measured.");
        }
    }
}
