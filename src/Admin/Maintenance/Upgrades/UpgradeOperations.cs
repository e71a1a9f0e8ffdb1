using MailCluster.Actors.Cluster;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Admin.Maintenance.Upgrades;

/// <summary>Shows the state of the upgrade, and finishes it.</summary>
internal sealed class UpgradeOperations(
    UpgradeStore store, UpgradeGate gate, UpgradeSettings settings, UpgradeFinisher finisher)
{
    public async Task<Outcome<UpgradeView>> FindAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        if (gate.IsOpen)
        {
            return UpgradeView.Of(UpgradeState.Finished, settings);
        }

        return UpgradeView.Of(await store.ReadAsync(cancellationToken), settings);
    }

    public async Task<Outcome<UpgradeView>> FinishAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var state = await finisher.TryFinishAsync(caller, TimeSpan.Zero, cancellationToken);
        if (!state.IsFinished)
        {
            return Refusal.Upgrading(
                $"These nodes still run {Release.Previous.Name}: {NameList.Write(state.OldNodes)}. Upgrade or stop "
                + $"them, and then run \"{UpgradeGate.FinishCommand}\" again.");
        }

        return UpgradeView.Of(state, settings);
    }
}
