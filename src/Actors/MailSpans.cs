using System.Diagnostics;

namespace MailCluster.Actors;

/// <summary>
/// The way of a message as spans of OpenTelemetry. Sessions and actors do not keep to a thread, so a span's parent is
/// handed on with the message and never taken from what the thread did last. While nobody listens nothing is made.
/// </summary>
public static class MailSpans
{
    public const string SourceName = "MailCluster";

    private static readonly ActivitySource Source = new(SourceName);

    /// <summary>Null: nobody listens, or this message is not among those that are sampled.</summary>
    /// <param name="parent">Default: the span is the first of its trace.</param>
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

    /// <summary>Ends it on whatever thread, whose own span stays as it is.</summary>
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
