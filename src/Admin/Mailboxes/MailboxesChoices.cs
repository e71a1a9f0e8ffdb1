using MailCluster.Actors.Storage;
using MailCluster.Admin.Http.Document;
using MailCluster.Admin.Mailboxes.ColdMail;
using MailCluster.Admin.Mailboxes.ObjectStorage;
using MailCluster.Storage.ObjectStorage;

namespace MailCluster.Admin.Mailboxes;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class MailboxesChoices
{
    public static void AddTo(Choices choices)
    {
        choices.Property<StoreView>(view => view.Kind, Words.Of<ObjectStoreKind>());
        choices.Property<PackingView>(view => view.State, Words.ConstantsOf(typeof(PackStatus)));
        choices.Property<StoreFindingView>(view => view.Kind, [.. Words.Of<ObjectFault>(), "orphaned", "repaired"]);
        choices.Property<StoreFindingView>(view => view.Status, Words.Of<FindingStatus>());
        choices.Parameter("to", [BodyOperations.ToObjects, BodyOperations.ToDatabase], "moveBodies");
    }
}
