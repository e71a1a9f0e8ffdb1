using System.Text;
using MailCluster.Shared.Imap;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Shared.Tests.Imap;

/// <summary>Tests which pipelined commands are answered together, and that each gets its own reply.</summary>
public sealed class FetchRunTests
{
    private const string First = "a UID FETCH 1 (BODY.PEEK[])";
    private const string Second = "b uid fetch 2 (BODY.PEEK[])\r\n";

    private readonly List<ImapEffect> _effects = [];
    private readonly ImapSession _session;

    public FetchRunTests()
    {
        var peer = new ImapTranscriptPeer();
        peer.Start(new Dictionary<string, string> { ["messages"] = "100", ["select"] = "" });
        _session = peer.Session;
        _session.Verdicts = default;
    }

    [Fact]
    public void Each_command_gets_the_reply_for_its_own_message()
    {
        const string Following = Second + "c UID FETCH 4 (BODY.PEEK[])\r\nd UID FETCH 9 (BODY.PEEK[])\r\n";
        Assert.Equal((4, Following.Length), Take(First, Following));
        var fetch = Assert.IsType<ImapEffect.Fetch>(Assert.Single(_effects));
        Assert.Equal([1u, 2u, 4u, 9u], fetch.Places.Select(place => fetch.View[place].Uid.Value));

        _session.Answer(new Fetched(Gone: [2], Downgraded: [4]), _effects);
        _session.Answer(new OpenedFolder(fetch.View), _effects);

        Assert.Equal(
            "a OK FETCH completed\r\nb NO [EXPUNGEISSUED] Some of the messages have been removed\r\n"
                + "c OK [DOWNGRADED 4] FETCH completed\r\nd OK FETCH completed\r\n",
            Responses());
        Assert.Equal(new ImapVerdicts(Ok: 3, No: 1, Bad: 0), _session.Verdicts);
    }

    [Theory]
    [InlineData("c UID FETCH 3 (BODY.PEEK[])")]
    [InlineData("c UID FETCH 3 (BODY.PEEK[])\n")]
    [InlineData("c UID FETCH 2 (BODY.PEEK[])\r\n")]
    [InlineData("c UID FETCH 101 (BODY.PEEK[])\r\n")]
    [InlineData("c UID FETCH 03 (BODY.PEEK[])\r\n")]
    [InlineData("c UID FETCH 3:4 (BODY.PEEK[])\r\n")]
    [InlineData("c UID FETCH 3 (FLAGS BODY.PEEK[])\r\n")]
    [InlineData("c FETCH 3 (BODY.PEEK[])\r\n")]
    [InlineData("+ UID FETCH 3 (BODY.PEEK[])\r\n")]
    [InlineData("c NOOP\r\nd UID FETCH 3 (BODY.PEEK[])\r\n")]
    public void A_run_ends_before_a_line_that_is_unfinished_or_of_another_kind(string third) =>
        Assert.Equal((2, Second.Length), Take(First, Second + third));

    [Theory]
    [InlineData("(BODY[])")]
    [InlineData("(BODY.PEEK[] MODSEQ)")]
    [InlineData("(BODY.PEEK[]) (CHANGEDSINCE 1)")]
    [InlineData("(BINARY.PEEK[])")]
    [InlineData("(BODY.PEEK[]")]
    public void Commands_that_change_something_or_may_fail_run_one_by_one(string items)
    {
        Assert.Equal((0, 0), Take($"a UID FETCH 1 {items}", $"b UID FETCH 2 {items}\r\n"));
        Assert.Empty(_effects);
    }

    [Fact]
    public void A_run_reads_the_folder_once_and_skips_messages_that_were_expunged()
    {
        var mailbox = new ScriptedMailbox(100);
        mailbox.ChangeElsewhere("removes", new Uid(1));
        var opened = new OpenedFolder(mailbox.View(FolderId.Inbox));
        _session.HasNews = true;

        Assert.Equal((2, Second.Length), Take(First, Second));
        Assert.IsType<ImapEffect.Refresh>(Assert.Single(_effects));
        _session.Answer(opened, _effects);
        var fetch = Assert.IsType<ImapEffect.Fetch>(_effects[^1]);
        _session.Answer(new Fetched(null), _effects);
        _session.Answer(opened, _effects);

        Assert.Equal([2u], fetch.Places.Select(place => fetch.View[place].Uid.Value));
        Assert.Equal("* 1 EXPUNGE\r\na OK FETCH completed\r\nb OK FETCH completed\r\n", Responses());
    }

    [Theory]
    [InlineData(true, typeof(ImapEffect.Refresh))]
    [InlineData(false, typeof(ImapEffect.Fetch))]
    public void Each_command_of_a_run_fails_when_the_folder_or_a_message_cannot_be_read(bool hasNews, Type failing)
    {
        _session.HasNews = hasNews;
        Take(First, Second);
        Assert.IsType(failing, Assert.Single(_effects));
        _session.Unavailable(_effects);

        Assert.Equal("a NO [UNAVAILABLE] Try again later\r\nb NO [UNAVAILABLE] Try again later\r\n", Responses());
    }

    [Fact]
    public void A_run_has_64_commands_at_most()
    {
        var following = string.Concat(
            Enumerable.Range(2, 99).Select(uid => FormattableString.Invariant($"t UID FETCH {uid} (BODY.PEEK[])\r\n")));
        Assert.Equal(64, Take(First, following).Commands);
    }

    private string Responses() => string.Concat(
        _effects.OfType<ImapEffect.Respond>().Select(said => Encoding.ASCII.GetString(said.Octets.Span)));

    private (int Commands, int Octets) Take(string line, string following) =>
        _session.TakeRun(Encoding.ASCII.GetBytes(line), Encoding.ASCII.GetBytes(following), _effects);
}
