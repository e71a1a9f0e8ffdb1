using MailCluster.Admin.Maintenance.Upgrades;

namespace MailCluster.Frontend.Options;

/// <summary>Reads the section "Upgrade".</summary>
internal static class UpgradeOptions
{
    public static UpgradeSettings Read(OptionReader reader) => new(
        reader.Duration("FinishAfter", UpgradeSettings.Default.FinishAfter, TimeSpan.Zero, TimeSpan.FromDays(365),
            "An upgrade finishes by itself after this running time with only new nodes. You cannot go back to the "
            + "previous version afterwards. With 0, only `mailcluster upgrade finish` finishes it."));
}
