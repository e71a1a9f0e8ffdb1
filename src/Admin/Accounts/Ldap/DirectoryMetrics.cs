using System.Diagnostics.Metrics;
using MailCluster.Actors;

namespace MailCluster.Admin.Accounts.Ldap;

internal sealed class DirectoryMetrics
{
    private readonly Counter<long> _logins;
    private readonly Counter<long> _syncs;
    private readonly Counter<long> _changes;

    public DirectoryMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _logins = meter.CreateCounter<long>(
            "mailcluster.directory.logins", "{check}", "Password checks for users of LDAP directories, by result.")
            .WithSeries(("result", ["accepted", "refused", "unavailable"]));
        _syncs = meter.CreateCounter<long>(
            "mailcluster.directory.syncs", "{sync}", "Syncs of LDAP directories, without dry runs, by result.")
            .WithSeries(("result", [SyncReport.Done, SyncReport.Stopped, SyncReport.Failed]));
        _changes = meter.CreateCounter<long>(
            "mailcluster.directory.changes", "{change}", "Changes that syncs have made to users and aliases.");
        _ = meter.CreateObservableGauge(
            "mailcluster.directory.failing", () => Failing, "{tenant}",
            "Tenants whose last directory sync failed or waits for a confirmation. Every node counts all tenants.");
    }

    public long Failing { get; set; }

    public void LoginChecked(bool? isAccepted) => _logins.Add(
        1, Result(isAccepted switch { true => "accepted", false => "refused", null => "unavailable" }));

    public void Synced(string result) => _syncs.Add(1, Result(result));

    public void Changed(int count) => _changes.Add(count);

    private static KeyValuePair<string, object?> Result(string result) => new("result", result);
}
