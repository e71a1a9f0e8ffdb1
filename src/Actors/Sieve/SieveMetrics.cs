using System.Diagnostics.Metrics;

namespace MailCluster.Actors.Sieve;

internal sealed class SieveMetrics
{
    private static readonly string[] s_effects =
        ["kept", "filed", "discarded", "rejected", "redirected", "answered", "notified", "skipped", "failed"];

    private readonly Counter<long> _actions;

    public SieveMetrics(IMeterFactory meters) => _actions = meters.Create("MailCluster").CreateCounter<long>(
        "mailcluster.sieve.actions", "{action}",
        "Actions of Sieve scripts at delivery, by result. \"failed\" includes errors in scripts.")
        .WithSeries(("result", s_effects));

    public void Count(SieveEffect effect) =>
        _actions.Add(1, new KeyValuePair<string, object?>("result", s_effects[(int)effect]));

    public void Count(FilterReport report)
    {
        foreach (var effect in report.Effects)
        {
            Count(effect);
        }
    }
}
