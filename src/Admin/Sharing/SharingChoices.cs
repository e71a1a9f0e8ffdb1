using MailCluster.Admin.Http.Document;
using MailCluster.Admin.Sharing.Groups;
using MailCluster.Admin.Sharing.Shares;
using MailCluster.Shared.Sharing;

namespace MailCluster.Admin.Sharing;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class SharingChoices
{
    public static void AddTo(Choices choices)
    {
        var writers = Words.Of<GroupWriters>(GroupText.Name);
        choices.Property<GroupView>(view => view.Writers, writers);
        choices.Property<NewGroup>(request => request.Writers, writers);
        choices.Property<GroupChange>(request => request.Writers, writers);

        // A whole mailbox is shared through its members, so only its receivers see it as a share.
        var kinds = Words.Of(ShareText.Word, ShareKind.Mailbox);
        choices.Property<NewShare>(request => request.Kind, kinds);
        choices.Property<ShareView>(view => view.Kind, kinds);
        choices.Parameter("kind", kinds, "removeShare");
        choices.Property<ReceivedShareView>(view => view.Kind, Words.Of<ShareKind>(ShareText.Word));

        string[] levels = [ShareText.Busy, ShareText.Read, ShareText.Write];
        choices.Property<NewShare>(request => request.Level, levels);
        choices.Property<ShareView>(view => view.Level, levels);
        choices.Property<ReceivedShareView>(view => view.Level, levels);
    }
}
