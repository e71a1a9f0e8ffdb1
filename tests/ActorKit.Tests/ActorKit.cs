using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit.Xunit2;
using MailCluster.Actors;
using MailCluster.Actors.Runtime;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace MailCluster.ActorKit.Tests;

/// <summary>Akka's TestKit on an actor system configured like a node's, with a clock that the test controls.</summary>
public abstract class ActorKit : TestKit
{
    private static readonly TimeSpan LongestLogWait = TimeSpan.FromSeconds(60);

    private readonly Dependencies _around;

    protected ActorKit(string? special = null)
        : this(new Dependencies(special))
    {
    }

    private ActorKit(Dependencies around)
        : base(around.System) => _around = around;

    protected FakeTimeProvider Time => _around.Time;

    /// <summary>Waits for a log message, formatted as "Level: text". Akka's logger is an actor of its own.</summary>
    protected Task WaitForLogAsync(string start) => AwaitConditionAsync(
        () => Task.FromResult(_around.Lines.Any(line => line.StartsWith(start, StringComparison.Ordinal))),
        LongestLogWait, $"no log line begins with \"{start}\"");

    /// <summary>Returns the sum of an actor metric, given by name and tag, such as "dead_letters failed".</summary>
    protected long Count(string instrument) => _around.Sums.GetValueOrDefault("mailcluster.actors." + instrument);

    protected override void AfterAll()
    {
        base.AfterAll();
        _around.Dispose();
    }

    private sealed class Dependencies : ILoggerFactory, ILogger
    {
        private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        private readonly MeterListener _listener = new();

        public Dependencies(string? special)
        {
            var meters = _services.GetRequiredService<IMeterFactory>();
            var meter = meters.Create("MailCluster");
            _listener.InstrumentPublished = (instrument, listener) =>
            {
                if (ReferenceEquals(instrument.Meter, meter))
                {
                    listener.EnableMeasurementEvents(instrument);
                }
            };
            _listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => Add(instrument, value, tags));
            _listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Add(instrument, value, tags));
            _listener.Start();
            var config = ConfigurationFactory.ParseString(special ?? "").WithFallback(TestKit.DefaultConfig);
            System = NodeActors.Create("kit", new NodeSetup(Time, this, new ActorsMetrics(meters)), config);
        }

        public FakeTimeProvider Time { get; } = new();

        public ActorSystem System { get; }

        public ConcurrentQueue<string> Lines { get; } = new();

        public ConcurrentDictionary<string, long> Sums { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public void AddProvider(ILoggerProvider provider)
        {
        }

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel > LogLevel.Debug;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue($"{logLevel}: {formatter(state, exception)}");

        public void Dispose()
        {
            _listener.Dispose();
            _services.Dispose();
        }

        private void Add(Instrument instrument, long value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
        {
            var name = tags.IsEmpty ? instrument.Name : $"{instrument.Name} {tags[0].Value}";
            Sums.AddOrUpdate(name, value, (_, sum) => sum + value);
        }
    }
}
