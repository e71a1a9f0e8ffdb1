using System.Diagnostics;

namespace MailCluster.Actors;

/// <summary>
/// Creates OpenTelemetry spans for a message. Sessions and actors change threads, so a span's parent is passed with the
/// message instead of being taken from Activity.Current. No spans are created without a listener.
/// </summary>
public static class MailSpans
{
    public const string SourceName = "MailCluster";

    private static readonly ActivitySource Source = new(SourceName);

    /// <summary>Starts a span. Returns null if there is no listener or the message is not sampled.</summary>
    /// <param name="parent">The parent span, or default to start a new trace.</param>
    public static Activity? Begin(string name, ActivityContext parent, ActivityKind kind = ActivityKind.Internal)
    {
        if (!Source.HasListeners())
        {
            return null;
        }

        var current = Activity.Current;
        Activity.Current = null;
        var span = Source.StartActivity(name, kind, parent);
        Activity.Current = current;
        return span;
    }

    /// <summary>Ends the span, on any thread, without changing Activity.Current.</summary>
    public static void End(this Activity? span, string? fault = null)
    {
        if (span is null)
        {
            return;
        }

        if (fault is not null)
        {
            span.SetStatus(ActivityStatusCode.Error, fault);
        }

        var current = Activity.Current;
        span.Stop();
        Activity.Current = current;
    }

    /// <summary>The span's id for another node (W3C Trace Context); empty: there is no span.</summary>
    public static string ForWire(this Activity? span) => span?.Id ?? string.Empty;

    public static ActivityContext FromWire(string parent) =>
        parent.Length > 0 && ActivityContext.TryParse(parent, null, isRemote: true, out var context)
            ? context : default;
}
