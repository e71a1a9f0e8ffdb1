using MailCluster.Admin.Maintenance.Upgrades;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Reports an upgrade that is not finished.</summary>
internal static class UpgradeCheck
{
    public const string Name = "upgrade";

    /// <param name="store">Null if there is no usable store.</param>
    public static async Task<List<Finding>> RunAsync(
        DoctorContext context, StoreInspection? store, CancellationToken cancellationToken)
    {
        if (store is not { Schema.HasWayBack: true })
        {
            return [];
        }

        var state = await new UpgradeStore(store, store.Schema.IsSqlite).ReadAsync(cancellationToken);
        var view = UpgradeView.Of(state, context.Options.Upgrade);
        var fix = $"When all nodes run {view.Version} and you want to keep it, run: "
            + context.Hints.Command("upgrade finish");
        return [Finding.Warning(view.Version, view.Describe(), fix)];
    }
}
