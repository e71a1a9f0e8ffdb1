using MailCluster.LoadTest.Clients;
using Xunit;

namespace MailCluster.LoadTest.Tests;

/// <summary>Checks that every contradiction in a server's responses is detected, with no false alarms.</summary>
public sealed class ImapViewTests
{
    private const long Second = 1_000_000_000;

    private readonly ImapMailbox _mailbox = new();
    private readonly List<string> _contradictions = [];

    [Fact]
    public void Consistent_responses_are_accepted()
    {
        var one = View(0);
        Say(one, "OK [UIDVALIDITY 7] valid", "3 EXISTS", "1 FETCH (UID 4 FLAGS (\\Seen) MODSEQ (9))",
            "2 FETCH (UID 5 FLAGS () MODSEQ (2))", "3 FETCH (UID 9 FLAGS () MODSEQ (3))");
        var other = View(Second);
        Say(other, "OK [UIDVALIDITY 7] valid", "3 EXISTS", "1 FETCH (FLAGS (\\Recent \\Seen) UID 4 MODSEQ (9))");
        Say(one, "2 EXPUNGE", "2 FETCH (UID 9 FLAGS (\\Flagged) MODSEQ (12))", "2 FETCH (FLAGS ())", "3 EXISTS");
        Say(other, "2 FETCH (UID 5 FLAGS () MODSEQ (2))"); // this session has not seen the removal
        one.Find("SEARCH 9", 9);
        Assert.Empty(_contradictions);
        Assert.Equal([4u, 9u, 0u], one.Uids);
    }

    [Theory]
    [InlineData("1 EXISTS", "the message count was already 2")]
    [InlineData("3 EXPUNGE", "the count is 2")]
    [InlineData("0 EXPUNGE", "the count is 2")]
    [InlineData("3 FETCH (FLAGS ())", "the count is 2")]
    [InlineData("1 FETCH (UID 5 FLAGS ())", "its UID was 4")]
    [InlineData("1 FETCH (UID 4 FLAGS () MODSEQ (8))", "MODSEQ was 9")]
    [InlineData("1 FETCH (UID 4 FLAGS () MODSEQ (9))", "another session received the flags (\\Seen)")]
    [InlineData("2 FETCH (UID 3 FLAGS ())", "the preceding message has UID 4")]
    [InlineData("OK [UIDVALIDITY 8] valid", "the UIDVALIDITY was 7")]
    public void Inconsistent_responses_are_reported_with_the_reason(string response, string why)
    {
        var view = View(0);
        Say(view, "OK [UIDVALIDITY 7] valid", "2 EXISTS", "1 FETCH (UID 4 FLAGS (\\Seen) MODSEQ (9))", response);
        Assert.Equal([$"{response}: {why}"], _contradictions);
    }

    [Fact]
    public void A_removed_message_does_not_come_back()
    {
        Say(View(0), "1 EXISTS", "1 FETCH (UID 4 FLAGS ())", "1 EXPUNGE");
        Say(View(Second), "1 EXISTS", "1 FETCH (UID 4 FLAGS ())"); // at another node, a moment later
        Assert.Empty(_contradictions);
        Say(View(5 * Second), "1 EXISTS", "1 FETCH (UID 4 FLAGS ())");
        Assert.Equal(["1 FETCH (UID 4 FLAGS ()): the message had been expunged"], _contradictions);
    }

    private ImapView View(long since) =>
        new(_mailbox, since, (response, why) => _contradictions.Add($"{response}: {why}"));

    private static void Say(ImapView view, params string[] responses)
    {
        foreach (var response in responses)
        {
            view.Take(response, Second);
        }
    }
}
