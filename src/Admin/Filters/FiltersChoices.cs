using MailCluster.Admin.Filters.JunkControl;
using MailCluster.Admin.Filters.Learning;
using MailCluster.Admin.Filters.SenderLists;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Http.Document;
using MailCluster.Remote.BlockLists;

namespace MailCluster.Admin.Filters;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class FiltersChoices
{
    public static void AddTo(Choices choices)
    {
        choices.Property<DnsListView>(
            view => view.State, ["working", "untested", "listed", "not listed", "unavailable", "broken"]);
        choices.Property<ClientScoreView>(view => view.Action, Words.Of<ListAction>());
        choices.Property<LearningView>(
            view => view.Classifier,
            ["off", "learning", "active for one user", "active for one tenant", "active for everybody"]);

        string[] senderActions = ["allow", "block"];
        choices.Property<SenderView>(view => view.Action, senderActions);
        choices.Property<SendersRequest>(request => request.Action, senderActions);
        choices.Property<SieveActionView>(
            view => view.Action,
            ["keep", "fileinto", "redirect", "discard", "reject", "ereject", "vacation", "notify"]);
    }
}
