using System.Diagnostics.Metrics;
using MailCluster.Actors;
using MailCluster.Actors.Diagnosis.Timing;

namespace MailCluster.Frontend.Edge.Diagnosis;

/// <summary>The metrics of commands. All tag values come from fixed sets.</summary>
internal sealed class CommandMetrics
{
    private static readonly string[] Protocols = ["smtp", "pop3", "imap", "sieve", "jmap", "dav"];

    private readonly Histogram<double> _duration;
    private readonly Counter<double> _time;
    private readonly Counter<long> _slow;

    public CommandMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        string[] causes =
            [.. Enum.GetValues<WaitKind>().Where(static kind => kind != WaitKind.Client).Select(WaitKinds.Name)];

        // These series are not declared in advance: all combinations would be several hundred histograms.
        _duration = meter.CreateHistogram(
            "mailcluster.command.duration", "s",
            "Time that the server took for commands, without waits for the client, by protocol, command and result "
            + "(ok, refused, failed: the server could not do it, aborted: the connection ended).",
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30],
            });
        _time = meter.CreateCounter<double>(
            "mailcluster.command.time", "s",
            "Time that commands took, by protocol and by the cause: password, filter, limits, owner, database, "
            + "objects, turn, paused or other.")
            .WithSeries(("protocol", Protocols), ("cause", causes));
        _slow = meter.CreateCounter<long>(
            "mailcluster.commands.slow", "{command}",
            "Commands that took longer than Log.SlowCommands, logged or not, by protocol and main cause.")
            .WithSeries(("protocol", Protocols), ("cause", causes));
    }

    public void Ended(in EndedCommand command)
    {
        var protocol = new KeyValuePair<string, object?>("protocol", command.Protocol);
        var seconds = command.Duration.TotalSeconds / command.Count;
        for (var index = 0; index < command.Count; index++)
        {
            _duration.Record(seconds, protocol, new("command", command.Name), new("result", command.ResultName));
        }

        for (var kind = WaitKind.Other; kind < WaitKind.Client; kind++)
        {
            var time = command.TimeOf(kind);
            if (time > TimeSpan.Zero)
            {
                _time.Add(time.TotalSeconds, protocol, new("cause", kind.Name()));
            }
        }
    }

    public void WasSlow(in EndedCommand command) =>
        _slow.Add(1, new("protocol", command.Protocol), new("cause", command.Cause.Name()));
}
