using System.Diagnostics;
using MailCluster.Actors;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Fairness;
using MailCluster.Actors.Runtime;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Edge.Diagnosis;

/// <summary>
/// The one place where the commands of all protocols are recorded: in the metrics, the counts of the busiest users, the
/// slow log and the spans (decision 97).
/// </summary>
internal sealed class CommandRecorder(
    NodePauses pauses, CommandMetrics metrics, BusyUsers users, SlowLog slow, SessionIds sessions,
    Reloadable<LogOptions> options)
{
    public TimeProvider Time => pauses.Time;

    /// <summary>Begins to count the waits of a command, and starts its span if it is sampled.</summary>
    /// <param name="start">The timestamp at which the command began.</param>
    public CommandWaits BeginWaits(long start, WorkTurn? turn = null)
    {
        var span = MailSpans.Begin("command", default, ActivityKind.Server);
        if (span is { Recorded: false })
        {
            span.End();
            span = null;
        }

        return new(pauses, start) { Span = span, Turn = turn };
    }

    public void Record(in EndedCommand command)
    {
        metrics.Ended(command);
        if (command.User is { } user)
        {
            users.Add(user, command.Count, command.HasFailed, command.Duration);
        }

        if (IsSlow(command.Duration))
        {
            metrics.WasSlow(command);
            slow.Write(command);
        }

        if (command.Waits?.Span is { } span)
        {
            EndSpan(span, command);
        }
    }

    /// <summary>Call it every second. A pause is logged, because it delays commands before they are timed.</summary>
    public void Tick()
    {
        var pause = pauses.Tick();
        if (IsSlow(pause))
        {
            slow.WritePause(pause);
        }

        slow.EndMinuteIfOver();
    }

    private bool IsSlow(TimeSpan time)
    {
        var threshold = options.Value.SlowCommands;
        return threshold > TimeSpan.Zero && time >= threshold;
    }

    /// <summary>A span names no user. Its session leads to the user in the log.</summary>
    private void EndSpan(Activity span, in EndedCommand command)
    {
        span.DisplayName = $"{command.Protocol} {command.Name}";
        span.SetTag("mailcluster.command.result", command.ResultName);
        span.SetTag("mailcluster.command.seconds", command.Duration.TotalSeconds);
        span.SetTag("mailcluster.command.cause", command.Cause.Name());
        span.SetTag("mailcluster.session", sessions.Of(command.Connection));
        span.End(command.HasFailed ? command.ResultName : null);
    }
}
