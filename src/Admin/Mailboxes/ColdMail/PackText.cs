using MailCluster.Actors.Cluster;
using MailCluster.Admin.Mailboxes.ObjectStorage;
using static System.FormattableString;

namespace MailCluster.Admin.Mailboxes.ColdMail;

/// <summary>Writes the rows of "store status" about cold mail.</summary>
internal static class PackText
{
    /// <param name="packing">Null if the node runs a version without packs.</param>
    public static IEnumerable<string[]> Rows(PackingView? packing)
    {
        if (packing is null)
        {
            yield break;
        }

        yield return ["Packing", State(packing)];
        if (packing.Problem is { } problem)
        {
            yield return ["Last failure", problem];
        }

        if (packing.Packs > 0)
        {
            var mebibytes = packing.Bytes / (1024.0 * 1024);
            var inUse = 100.0 * packing.LiveBytes / packing.Bytes;
            yield return ["Packed bodies", Invariant($"{packing.Bodies:N0}")];
            yield return ["Packs", Invariant($"{packing.Packs:N0} with {mebibytes:N1} MiB, {inUse:0} % in use")];
        }
    }

    private static string State(PackingView packing) => packing switch
    {
        { State: PackStatus.Upgrading } => $"waiting for \"{UpgradeGate.FinishCommand}\"",
        { State: PackStatus.Paused } => "paused until this node can write to the object store",
        { State: PackStatus.Running } => Invariant($"running, at {100 * packing.Progress:0} % of the mailboxes"),
        { State: PackStatus.Idle, Completed: { } at } =>
            Invariant($"idle, up to date at {at.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC"),
        { State: PackStatus.Idle } => "waiting for its next pass",
        _ => packing.State,
    };
}
