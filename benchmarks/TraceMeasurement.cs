using System.Globalization;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Tracing;
using MailCluster.Storage.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;
using Stopwatch = System.Diagnostics.Stopwatch;

namespace MailCluster.Benchmarks;

/// <summary>
/// Measures the duration of message trace queries and the cost of writing an event.
/// Usage: <c>trace [directory] [events] [days]</c>.
/// </summary>
internal static class TraceMeasurement
{
    private const int EventsPerFlush = 20_000;
    private const int Users = 10_000;
    private const int Senders = 100_003;

    public static async Task RunAsync(string[] args)
    {
        int Number(int index, int fallback) =>
            args.Length > index ? int.Parse(args[index], CultureInfo.InvariantCulture) : fallback;
        var directory = Path.Combine(args.Length > 0 ? args[0] : Path.GetTempPath(), $"trace-{Environment.ProcessId}");
        var events = Number(1, 1_000_000);
        var time = new PastTime(TimeSpan.FromDays(Number(2, 7)), events);
        try
        {
            await using var store = await SqliteMailStore.OpenAsync(
                new SqliteStoreOptions { DataDirectory = directory }, TimeProvider.System, NullLoggerFactory.Instance,
                new Meters());
            await using var trace = new MailTrace(
                store.Trace, new MailTraceOptions { BlocksWaitingMax = int.MaxValue, RefusalsPerSource = int.MaxValue },
                time, new TraceMetrics(new Meters()), NullLoggerFactory.Instance);
            await FillAsync(trace, time, events);
            Console.WriteLine(FormattableString.Invariant(
                $"{new FileInfo(Path.Combine(directory, "mailcluster.db-wal")).Length / 1e6:F0} MB of log"));
            var search = new TraceSearch(trace, store.Trace, NullLoggerFactory.Instance);
            await AskAsync(search, "the newest 100", TraceFilter.All);
            await AskAsync(search, "one message", new TraceFilter { Message = new BodyId(events / 2) });
            await AskAsync(search, "one user", new TraceFilter { Address = "user77@example.test" });
            await AskAsync(search, "a sender that is not there", new TraceFilter { Address = "nobody@nowhere.test" });
            await AskAsync(search, "a reason that is not there", new TraceFilter { Reason = "5.9.9" });
            var clock = Stopwatch.StartNew();
            var (summary, _) = await search.SummarizeAsync(
                DateTimeOffset.UnixEpoch.AddDays(1), time.GetUtcNow().AddDays(1), CancellationToken.None);
            Console.WriteLine(FormattableString.Invariant(
                $"report over {summary.Count(TraceKind.Delivered) + summary.Count(TraceKind.Refused)}: {clock.ElapsedMilliseconds} ms"));
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    private static async Task FillAsync(MailTrace trace, PastTime time, int events)
    {
        var adding = TimeSpan.Zero;
        var begun = Environment.CpuUsage.TotalTime;
        for (var from = 0; from < events; from += EventsPerFlush)
        {
            var before = Environment.CpuUsage.TotalTime;
            for (var number = from; number < from + EventsPerFlush && number < events; number++)
            {
                time.Next();
                var user = $"user{number % Users}@example.test";
                var sender = $"sender{number * 7919L % Senders}@elsewhere.test";
                trace.Add(number % 10 == 0
                    ? new TraceEvent(
                        default, TraceKind.Refused, Source: "192.0.2.1", Sender: sender, Recipient: user,
                        Reason: "550 5.1.1 User unknown")
                    : new TraceEvent(
                        default, TraceKind.Delivered, new BodyId(number + 1), new MailboxId((number % Users) + 1), 2048,
                        "192.0.2.1", sender, user));
            }

            adding += Environment.CpuUsage.TotalTime - before;
            await trace.FlushAsync(CancellationToken.None);
        }

        Console.WriteLine(FormattableString.Invariant(
            $"{events} events: {adding.TotalMicroseconds / events:F2} µs of CPU each to add, {(Environment.CpuUsage.TotalTime - begun).TotalMicroseconds / events:F2} µs with the store"));
    }

    private static async Task AskAsync(TraceSearch search, string what, TraceFilter filter)
    {
        var clock = Stopwatch.StartNew();
        var found = 0;
        TracePlace? before = null;
        do
        {
            var page = await search.FindAsync(filter, before, 100, CancellationToken.None);
            found += page.Events.Length;
            before = page.Next;
        }
        while (before is not null && found < 100);
        Console.WriteLine(FormattableString.Invariant($"{what}: {clock.ElapsedMilliseconds} ms, {found} found"));
    }

    /// <summary>A clock that advances from some days ago to now, one step per event.</summary>
    private sealed class PastTime(TimeSpan span, int steps) : TimeProvider
    {
        private DateTimeOffset _now = System.GetUtcNow() - span;

        public void Next() => _now += span / steps;

        public override DateTimeOffset GetUtcNow() => _now;
    }
}
