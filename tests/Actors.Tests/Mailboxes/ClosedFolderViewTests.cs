using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes;

public sealed class ClosedFolderViewTests
{
    private static readonly MailboxId Mailbox = new(1);
    private static readonly FolderView Small = View(1, 30);

    private readonly SteppedClock _time = new();

    [Fact]
    public void A_closed_view_is_reused_once_and_the_oldest_are_evicted_at_the_limit()
    {
        var closed = new ClosedViews(ClosedViews.BytesOf(View(1, 92)), _time);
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

    [Fact]
    public void A_mailbox_with_many_folders_displaces_others_only_up_to_a_quarter_of_the_cache()
    {
        var closed = FullCache();
        for (var id = 1; id <= 500; id++)
        {
            closed.Keep(Mailbox, new(id), Small);
        }

        Assert.Equal(75, CountOthers(closed));
        Assert.Same(Small, closed.Find(Mailbox, new(500)));
    }

    [Theory]
    [InlineData(3000)]
    [InlineData(30_000)]
    public void A_folder_above_the_share_evicts_no_view_that_is_in_use(int messages)
    {
        var closed = FullCache();

        closed.Keep(Mailbox, FolderId.Inbox, View(1, messages));

        Assert.Equal(100, CountOthers(closed));
        Assert.Null(closed.Find(Mailbox, FolderId.Inbox));
    }

    [Fact]
    public void A_folder_above_the_share_takes_unused_space_and_gives_it_back()
    {
        var closed = FullCache();
        var large = View(1, 3000);
        _time.Now += TimeSpan.FromHours(1);

        closed.Keep(Mailbox, FolderId.Inbox, large);
        Assert.Same(large, closed.Find(Mailbox, FolderId.Inbox));

        KeepOthers(closed);
        Assert.Equal(100, CountOthers(closed));
    }

    [Fact]
    public void The_default_size_holds_ten_folders_of_150000_messages()
    {
        var closed = new ClosedViews(new MailboxOptions().ClosedFolderBytesMax, _time);
        var large = View(1, 150_000);
        foreach (var mailbox in Others().Take(10))
        {
            closed.Keep(mailbox, FolderId.Inbox, large);
        }

        Assert.Equal(10, CountOthers(closed));
    }

    private static IEnumerable<MailboxId> Others() => Enumerable.Range(2, 100).Select(static id => new MailboxId(id));

    private static int CountOthers(ClosedViews closed) =>
        Others().Count(mailbox => closed.Find(mailbox, FolderId.Inbox) is not null);

    private static void KeepOthers(ClosedViews closed)
    {
        foreach (var mailbox in Others())
        {
            closed.Keep(mailbox, FolderId.Inbox, Small);
        }
    }

    private ClosedViews FullCache()
    {
        var closed = new ClosedViews(100 * ClosedViews.BytesOf(Small), _time);
        KeepOthers(closed);
        return closed;
    }

    private static FolderView View(int id, int messages) => new(
        new FolderId(id), new UidValidity(1), new Uid(1000), new ModSeq(1000), [],
        Enumerable.Range(1, messages).Select(static n => new FolderMessage(
            new MessageNumber(n), new Uid((uint)n), new ModSeq(n), new BodyId(n), 1, 1, 0, default, default, 0))
            .ToArray());

    private sealed class SteppedClock : TimeProvider
    {
        public TimeSpan Now { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Now.Ticks;
    }
}
