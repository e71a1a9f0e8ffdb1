using System.Collections.Immutable;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Shared.Tests.Imap;

public sealed class ImapGrammarTests
{
    [Theory]
    [InlineData("INBOX", "INBOX")]
    [InlineData("Entwürfe", "Entw&APw-rfe")]
    [InlineData("台北", "&U,BTFw-")]
    [InlineData("a&b", "a&-b")]
    [InlineData("~peter/mail/台北/日本語", "~peter/mail/&U,BTFw-/&ZeVnLIqe-")]
    [InlineData("📬", "&2D3c7A-")]
    public void Names_are_written_in_modified_UTF_7_and_read_again(string name, string written)
    {
        Assert.Equal(written, ModifiedUtf7.Encode(name));
        Assert.Equal(name, ModifiedUtf7.Decode(written));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&broken")]
    [InlineData("&AGE-")] // "a", which needs no shift
    [InlineData("&U,BTFw-&ZeVnLIqe-")] // two shifts in a row (RFC 3501 §5.1.3)
    [InlineData("&%%%-")]
    public void Invalid_modified_UTF_7_is_refused(string text) => Assert.Null(ModifiedUtf7.Decode(text));

    [Theory]
    [InlineData("a/b/c", "*", true)]
    [InlineData("a/b/c", "%", false)]
    [InlineData("a/b/c", "a/%/c", true)]
    [InlineData("a/b/c", "a%c", false)]
    [InlineData("a/b/c", "a*c", true)]
    [InlineData("a", "a*", true)]
    [InlineData("", "", true)]
    public void Wildcards_match_as_RFC_9051_has_them(string name, string pattern, bool matches) =>
        Assert.Equal(matches, ListPattern.Matches(name, pattern));

    [Fact]
    public void A_pattern_of_many_wildcards_is_matched_quickly() =>
        Assert.False(ListPattern.Matches(new string('a', 1000), string.Concat(Enumerable.Repeat("*a", 499)) + "b"));

    [Theory]
    [InlineData("1", false, "0")]
    [InlineData("3:1", false, "0 1 2")]
    [InlineData("2:*,1", false, "0 1 2")]
    [InlineData("*", false, "2")]
    [InlineData("10:20", true, "0 1")]
    [InlineData("25:*", true, "2")] // "*" is in its range whatever the other end is
    [InlineData("99:*", true, "2")]
    [InlineData("11:19", true, "")]
    [InlineData("1:4294967295", true, "0 1 2")]
    public void Sets_name_messages_by_number_and_by_UID(string text, bool isUid, string places)
    {
        var view = View(10, 20, 30);
        ImmutableArray<(uint, uint)> ranges = [.. text.Split(',').Select(range => range.Split(':'))
            .Select(ends => (Number(ends[0]), Number(ends[^1])))];
        Assert.Equal(places, string.Join(' ', new SequenceSet(ranges).Find(view, isUid)));
    }

    [Fact]
    public void Numbers_are_written_as_the_shortest_set() =>
        Assert.Equal("1:3,5,7:8", SequenceSet.Of([1, 2, 3, 5, 7, 8]));

    private static uint Number(string text) =>
        text == "*" ? 0 : uint.Parse(text, System.Globalization.CultureInfo.InvariantCulture);

    private static FolderView View(params uint[] uids) => new(
        FolderId.Inbox, new UidValidity(1), new Uid(100), new ModSeq(1), [],
        uids.Select(uid => new FolderMessage(
            new MessageNumber(uid), new Uid(uid), new ModSeq(1), new BodyId(uid), 1, 1, 0, default, default, 0))
            .ToArray());
}
