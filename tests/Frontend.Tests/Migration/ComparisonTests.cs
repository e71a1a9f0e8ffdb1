using System.Text;
using MailCluster.Admin.Migration.Inventories;
using MailCluster.Import.Verification;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>The rules of "move verify" for servers that report other sizes and headers than they send.</summary>
public sealed class ComparisonTests
{
    [Theory]
    [InlineData(3, 0, 3, 0)]
    [InlineData(300, 0, 50, 0)]
    [InlineData(300, 2, 50, 2)]
    [InlineData(300, 300, 50, 300)]
    public async Task Estimated_sizes_are_told_from_truncated_messages(int count, int cut, int downloads, int different)
    {
        var server = new Server();
        var (theirs, ours) = (Inbox(count, _ => 1300), Inbox(count, uid => uid > count - cut ? 400 : Server.Octets));

        var comparison = await MailboxVerification.CompareAsync(
            server, theirs, ours, new(), TestContext.Current.CancellationToken);

        Assert.Equal(
            (downloads, different), (server.Downloads, comparison.Find().Count(each => each.Explanation is null)));
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public void Other_flags_are_explained_only_if_they_were_changed_here_after_the_move(bool isChanged, int different)
    {
        var (theirs, ours) = (Inbox(1, _ => 9), Inbox(0, _ => 9));
        ours.Messages.Add(new(ours.Folders[0], 1, "")
        {
            Digest = theirs.Messages[0].Digest, Flags = "\\seen", HasChangedFlags = isChanged,
        });

        Assert.Null(Assert.Single(new MailboxComparison(theirs, ours, new()).Find()).Explanation);
        Assert.Equal(
            different,
            new MailboxComparison(theirs, ours, new(IsFinished: true)).Find().Count(each => each.Explanation is null));
    }

    [Fact]
    public void Mail_that_only_a_virtual_folder_shows_is_missing()
    {
        var (theirs, all) = (Inbox(1, _ => 9), new InventoryFolder("All", "All") { IsVirtual = true });
        theirs.Folders.Add(all);
        theirs.Messages.Add(new(all, 1, "") { Digest = theirs.Messages[0].Digest });
        theirs.Messages.Add(new(all, 2, "") { Digest = new("other", 9, null) });

        Assert.Equal("All, UID 2", Assert.Single(new MailboxComparison(theirs, Inbox(1, _ => 9), new()).Find()).Name);
    }

    [Theory]
    [InlineData(1u, 0)]
    [InlineData(2u, 2)]
    public void A_folder_of_a_second_namespace_is_an_alias_only_with_the_same_UIDVALIDITY(uint validity, int missing)
    {
        var theirs = Inbox(1, _ => 9);
        theirs.Folders.Add(new("mail/INBOX", "") { NameInNamespace = "INBOX", UidValidity = validity });
        theirs.Messages.Add(new(theirs.Folders[1], 1, "") { Digest = theirs.Messages[0].Digest });

        Assert.Equal(missing, new MailboxComparison(theirs, Inbox(1, _ => 9), new()).Find().Count());
    }

    [Fact]
    public void A_folder_of_a_second_namespace_with_other_messages_is_no_alias()
    {
        var theirs = Inbox(2, _ => 9);
        theirs.Folders.Add(new("Vault/INBOX", "") { NameInNamespace = "INBOX", UidValidity = 1 });
        theirs.Messages.Add(new(theirs.Folders[1], 1, "") { Digest = theirs.Messages[1].Digest });

        Assert.Equal(2, new MailboxComparison(theirs, Inbox(2, _ => 9), new()).Find().Count());
    }

    [Theory]
    [InlineData(true, "different")]
    [InlineData(false, "missing")]
    public void The_same_UIDVALIDITY_shows_a_rename_only_with_a_shared_message(bool sharesOne, string kind)
    {
        var (theirs, ours) = (Inbox(0, _ => 9), Inbox(0, _ => 9));
        theirs.Folders.Add(new("2019", "") { UidValidity = 1_700_000_000 });
        ours.Folders.Add(new("Other", "") { UidValidity = 1_700_000_000 });
        theirs.Messages.Add(new(theirs.Folders[1], 1, "") { Digest = new("a", 9, null) });
        theirs.Messages.Add(new(theirs.Folders[1], 2, "") { Digest = new("b", 9, null) });
        ours.Messages.Add(new(ours.Folders[1], 1, "") { Digest = new(sharesOne ? "a" : "c", 9, null) });

        var found = new MailboxComparison(theirs, ours, new()).Find();

        Assert.Equal(kind, Assert.Single(found, each => each.Item == "folder").Kind);
    }

    [Fact]
    public void A_digest_depends_on_neither_line_ends_nor_the_size_of_the_pieces()
    {
        var whole = DigestOf("A: b\r\n\tc\r\n\r\nbody\r\n", 100);

        Assert.Equal(whole, DigestOf("A: b\n\tc\n\nbody\n", 1));
        Assert.Equal(whole.Header, DigestOf("A:b c \r\n\r\nother", 1).Header);
        Assert.Equal(DigestOf("A: \0\n\n\0", 9), DigestOf("A: \u0080\n\n\u0080", 9));
        Assert.NotEqual(whole.Header, DigestOf("A: b\r\n\tc\0d\r\n\r\nbody\r\n", 3).Header);
    }

    private static MessageDigest DigestOf(string text, int pieceSize)
    {
        using var digester = new MessageDigester(withContent: true);
        foreach (var piece in Encoding.Latin1.GetBytes(text).Chunk(pieceSize))
        {
            digester.Add(piece);
        }

        return digester.Finish();
    }

    private static Inventory Inbox(int count, Func<int, long> sizeOf)
    {
        var inventory = new Inventory { IsReported = true, Folders = { new("INBOX", "INBOX") { UidValidity = 1 } } };
        inventory.Messages.AddRange(Enumerable.Range(1, count).Select(uid =>
            new InventoryMessage(inventory.Folders[0], (uint)uid, "")
            {
                Flags = "", Digest = new(FormattableString.Invariant($"{uid}"), sizeOf(uid), null),
            }));
        return inventory;
    }

    private sealed class Server : IInventoryReader
    {
        public const long Octets = 1000;

        public int Downloads { get; private set; }

        public Task<Inventory> ListAsync(CancellationToken cancel) => throw new NotSupportedException();

        public Task DigestAsync(IReadOnlyList<InventoryMessage> messages, bool withContent, CancellationToken cancel)
        {
            Downloads += messages.Count;
            foreach (var message in messages)
            {
                message.Digest = new(message.Digest!.Header, Octets, "content");
            }

            return Task.CompletedTask;
        }
    }
}
