using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Shared.Tests.Mailboxes;

/// <summary>Compares folder views with a plain list that gets the same changes.</summary>
public sealed class FolderViewTests
{
    [Fact]
    [Trait("Tier", "full")]
    public void A_view_reflects_all_changes_and_reports_each_once()
    {
        var seed = TestSeed.Get();
        var random = new Random(seed);
        for (var run = 0; run < 60; run++)
        {
            var folder = new List<FolderMessage>();
            var (uid, modSeq) = (0u, 1L);
            var view = View(folder, 1, 1);
            var client = folder.ToList();
            var known = view;
            for (var step = 0; step < 60; step++)
            {
                var (changed, removed) = (new List<FolderMessage>(), new List<Uid>());
                Happen();
                view = view.With(new FolderDelta(
                    new ModSeq(modSeq), new Uid(uid + 1), [], [.. changed], [.. removed, new Uid(uid + 7)]));
                Assert.Equal(folder, view.Messages());
                Assert.Equal(folder.Count, view.Count);
                for (var i = 0; i < folder.Count; i += 1 + (folder.Count / 7))
                {
                    Assert.Equal(folder[i], view[i]);
                    Assert.Equal(i, view.IndexOf(folder[i].Uid));
                }

                if (random.Next(3) == 0)
                {
                    Tell(client, view.Since(known), view);
                    known = view;
                    Assert.True(client.SequenceEqual(folder), $"seed {seed}");
                }

                void Happen()
                {
                    modSeq++;
                    for (var arrived = random.Next(4) == 0 ? random.Next(600) : random.Next(3); arrived > 0; arrived--)
                    {
                        uid += 1 + (uint)random.Next(3);
                        folder.Add(Message(uid, modSeq, MessageAttributes.None));
                        changed.Add(folder[^1]);
                    }

                    for (var count = random.Next(4); count > 0 && folder.Count > 0; count--)
                    {
                        var at = random.Next(folder.Count);
                        folder[at] = folder[at] with { ModSeq = new ModSeq(modSeq), Flags = MessageAttributes.Seen };
                        changed.Add(folder[at]);
                    }

                    var gone = random.Next(5) == 0
                        ? random.Next(folder.Count + 1) : Math.Min(random.Next(3), folder.Count);
                    for (; gone > 0; gone--)
                    {
                        var at = random.Next(folder.Count);
                        removed.Add(folder[at].Uid);
                        folder.RemoveAt(at);
                    }
                }
            }
        }
    }

    [Fact]
    public void A_new_message_copies_a_block_and_not_the_folder()
    {
        FolderMessage[] messages =
            [.. Enumerable.Range(1, 100_000).Select(n => Message((uint)n, 1, MessageAttributes.None))];
        var view = View([.. messages], 100_001, 1);
        var before = GC.GetAllocatedBytesForCurrentThread();
        var next = view.With(new FolderDelta(
            new ModSeq(2), new Uid(100_002), [], [Message(100_001, 2, MessageAttributes.None)], []));
        Assert.True(GC.GetAllocatedBytesForCurrentThread() - before < 64 * 1024);
        Assert.Equal(1, next.Since(view).Added);
    }

    /// <summary>Updates the list as a client does from the server's responses.</summary>
    private static void Tell(List<FolderMessage> client, FolderDifference difference, FolderView view)
    {
        for (var i = difference.Removed.Count - 1; i >= 0; i--)
        {
            client.RemoveAt(difference.Removed[i]);
        }

        for (var i = 0; i < difference.Added; i++)
        {
            client.Add(view[client.Count]);
        }

        foreach (var place in difference.Changed)
        {
            client[place] = view[place];
        }
    }

    private static FolderView View(List<FolderMessage> messages, uint uidNext, long modSeq) =>
        new(FolderId.Inbox, new UidValidity(1), new Uid(uidNext), new ModSeq(modSeq), [], messages.ToArray());

    private static FolderMessage Message(uint uid, long modSeq, MessageAttributes flags) => new(
        new MessageNumber(uid), new Uid(uid), new ModSeq(modSeq), new BodyId(uid), 1, 1, 0, default, flags, 0);
}
