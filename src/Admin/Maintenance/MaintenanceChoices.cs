using MailCluster.Actors.Jobs;
using MailCluster.Admin.Http.Document;
using MailCluster.Admin.Maintenance.Jobs;
using MailCluster.Admin.Maintenance.Restores;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Cluster;

namespace MailCluster.Admin.Maintenance;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class MaintenanceChoices
{
    public static void AddTo(Choices choices)
    {
        choices.Property<NodeView>(view => view.State, Words.Of<NodeState>());
        choices.Property<JobView>(view => view.Scope, Words.Of<JobScope>());
        choices.Property<JobView>(view => view.State, Words.Of<JobState>());
        choices.Property<BackupView>(view => view.Kind, ["file", "database"]);
        choices.Property<RestoreView>(view => view.State, Words.ConstantsOf(typeof(RestoreView)));
    }
}
