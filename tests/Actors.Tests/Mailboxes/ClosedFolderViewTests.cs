using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes;

public sealed class ClosedFolderViewTests
{
    private static readonly MailboxId Mailbox = new(1);

    [Fact]
    public void A_closed_view_is_reused_once_and_the_oldest_are_evicted_at_the_limit()
    {
        var closed = new ClosedViews(100);
        var views = Enumerable.Range(1, 4).Select(static id => View(id, 30)).ToArray();
        foreach (var view in views)
        {
            closed.Keep(Mailbox, view.Folder, view);
        }

        Assert.Null(closed.Take(Mailbox, views[0].Folder));
        Assert.Null(closed.Take(Mailbox, views[1].Folder));
        Assert.Same(views[2], closed.Take(Mailbox, views[2].Folder));
        Assert.Null(closed.Take(Mailbox, views[2].Folder));

        closed.Keep(Mailbox, views[3].Folder, views[2]);
        Assert.Same(views[2], closed.Take(Mailbox, views[3].Folder));

        closed.Keep(Mailbox, views[0].Folder, View(1, 101));
        Assert.Null(closed.Take(Mailbox, views[0].Folder));
    }

    private static FolderView View(int id, int messages) => new(
        new FolderId(id), new UidValidity(1), new Uid(1000), new ModSeq(1000), [],
        Enumerable.Range(1, messages).Select(static n => new FolderMessage(
            new MessageNumber(n), new Uid((uint)n), new ModSeq(n), new BodyId(n), 1, 1, 0, default, default, 0))
            .ToArray());
}
