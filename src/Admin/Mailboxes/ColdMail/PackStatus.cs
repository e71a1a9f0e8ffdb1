using MailCluster.Admin.Mailboxes.ObjectStorage;
using MailCluster.Admin.Maintenance.Jobs;
using MailCluster.Admin.Operations;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Admin.Mailboxes.ColdMail;

/// <summary>Reports the totals of the cluster's packs, and the progress of this node's packing.</summary>
/// <param name="jobs">Null if this node has no object store.</param>
internal sealed class PackStatus(BodyStorage storage, NodeQuestions nodes, PackJobs? jobs = null)
{
    public const string Off = "off";
    public const string Paused = "paused";
    public const string Failing = "failing";
    public const string Running = "running";
    public const string Idle = "idle";

    /// <summary>Only a node of 0.9.0 reports this state, until its own upgrade is finished.</summary>
    public const string Upgrading = "upgrading";

    /// <summary>Returns the answering nodes whose settings make them pack mail.</summary>
    public async Task<string[]> ListPackingNodesAsync(CancellationToken cancellationToken)
    {
        if (storage.Bucket is null)
        {
            return [];
        }

        var all = JobOperations.Merge(await nodes.AskAsync(JobAnswerer.Kind, "", cancellationToken));
        var packing = all.Items.Where(static job => job is { Name: "mail-packing", State: not "paused" });
        return [.. packing.Select(static job => job.Node!)];
    }

    public async Task<PackingView> ReadAsync(CancellationToken cancellationToken)
    {
        var rows = storage.Bodies.Rows;
        var totals = await rows.Engine.ReadAsync(PackRows.ReadTotalsAsync, cancellationToken);
        var pass = jobs?.PackingState;
        double? progress = null;
        if (pass?.Position is { } mailbox)
        {
            // The mailbox at the position is not finished yet.
            progress = await rows.PositionAsync("mailbox", mailbox - 1, cancellationToken);
        }

        var state = StateOf(pass);
        return new(
            state, pass?.Problem, progress, pass?.Completed, totals.Bodies, totals.Packs, totals.Octets,
            totals.LiveOctets);
    }

    private string StateOf(PackPassState? pass)
    {
        if (storage.Bucket is not { Options.PackAfter.Ticks: > 0 } bucket)
        {
            return Off;
        }

        if (!bucket.State.MayWrite || !storage.Keys.CanSeal)
        {
            return Paused;
        }

        return pass switch
        {
            { Position: not null } => Running,
            { Problem: not null } => Failing,
            _ => Idle,
        };
    }
}
