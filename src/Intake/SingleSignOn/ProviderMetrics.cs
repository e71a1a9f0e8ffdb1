using System.Diagnostics.Metrics;
using MailCluster.Actors;

namespace MailCluster.Intake.SingleSignOn;

internal sealed class ProviderMetrics(IMeterFactory meters)
{
    private readonly Counter<long> _checks = meters.Create("MailCluster").CreateCounter<long>(
        "mailcluster.sso.checks", "{check}", "Checks of tokens and authorization codes of login providers, by result.")
        .WithSeries(("result", ["accepted", "refused", "unavailable"]));

    public void Checked(bool? isAccepted) => _checks.Add(
        1,
        new KeyValuePair<string, object?>(
            "result", isAccepted switch { true => "accepted", false => "refused", null => "unavailable" }));
}
