using MailCluster.Actors.Cluster;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Transfers;

namespace MailCluster.Admin.Exports;

/// <summary>Keeps the ids of another store away from nodes of 0.7.0, which read them as row numbers.</summary>
internal static class ImportedIds
{
    /// <summary>Returns whether the entries have ids that a provider may know. Any API token can serve SCIM.</summary>
    public static bool AreInUse(IReadOnlyList<SettingsEntry> entries)
    {
        var columns = entries.SelectMany(static entry => entry.Tables.Values).SelectMany(static rows => rows)
            .SelectMany(static row => row.Keys).ToHashSet();
        return columns.Contains(DeclaredColumn.PermanentIdName)
            && columns.Overlaps(["issuer", "external_id", "given_name", "can_write"]);
    }

    public static Refusal? RequireUpgrade(ClusterUpgrade cluster, IReadOnlyList<SettingsEntry> entries) =>
        cluster.IsPast07 || !AreInUse(entries) ? null : Refusal.Upgrading(
            "Older nodes would take the tenant's SCIM ids for those of other users. Upgrade all nodes.");
}
