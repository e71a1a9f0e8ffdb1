using System.Diagnostics.Metrics;

namespace MailCluster.Frontend.Observability;

internal enum MetricKind
{
    Counter,
    Gauge,
    Histogram,
}

/// <summary>
/// Converts instrument names to Prometheus names: the counter <c>a.b.c</c> with unit s becomes
/// <c>a_b_c_seconds_total</c>. Dashboards and alerts depend on these names.
/// </summary>
internal static class MetricName
{
    public static MetricKind KindOf(Instrument instrument) => Definition(instrument) is var type
        && type == typeof(Histogram<>) ? MetricKind.Histogram
        : type == typeof(Counter<>) || type == typeof(ObservableCounter<>) ? MetricKind.Counter
        : MetricKind.Gauge;

    /// <summary>True if the instrument reports absolute values rather than increments.</summary>
    public static bool IsLevel(Instrument instrument) =>
        instrument.IsObservable || Definition(instrument) == typeof(Gauge<>);

    public static string Of(Instrument instrument, MetricKind kind)
    {
        var unit = instrument.Unit switch
        {
            null or "" or "1" or ['{', ..] => "",
            "s" => "_seconds",
            "By" => "_bytes",
            var other => $"_{other}",
        };
        var name = Clean(instrument.Name);
        name = name.EndsWith(unit, StringComparison.Ordinal) ? name : name + unit;
        return kind == MetricKind.Counter && !name.EndsWith("_total", StringComparison.Ordinal)
            ? $"{name}_total" : name;
    }

    /// <summary>Replaces the characters that Prometheus does not allow in a metric or label name.</summary>
    public static string Clean(string name) => string.Create(name.Length, name, static (clean, from) =>
    {
        for (var index = 0; index < from.Length; index++)
        {
            clean[index] = char.IsAsciiLetterOrDigit(from[index]) ? from[index] : '_';
        }
    });

    private static Type Definition(Instrument instrument) =>
        instrument.GetType() is { IsGenericType: true } type ? type.GetGenericTypeDefinition() : instrument.GetType();
}
