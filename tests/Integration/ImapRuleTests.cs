using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>Rules of IMAP that need the real mailbox and store, and that Dovecot gives no comparison for.</summary>
public sealed class ImapRuleTests(ImapNode node) : IClassFixture<ImapNode>
{
    [Fact]
    public void At_the_limit_a_keyword_that_no_message_has_makes_room_for_a_new_one()
    {
        using ImapDialogue client = new(node.Imaps, node.NextUser());
        client.Append("Sent (k1)", "Subject: a\r\n\r\n"u8);
        client.Append("INBOX", "Subject: b\r\n\r\n"u8);
        client.Ask("SELECT INBOX");
        string all = string.Join(' ', Enumerable.Range(1, 63).Select(number => $"k{number}"));
        Assert.Contains($"{all})]", client.Ask($"STORE 1 +FLAGS ({all})")[1], StringComparison.Ordinal);
        AssertRefused("new");

        // k1 is still on the message in Sent.
        client.Ask("STORE 1 -FLAGS (k1 k2 k3)");
        AssertRefused("k2 new newer");
        List<string> told = client.Ask("STORE 1 +FLAGS (k2 new)");
        Assert.Contains(" k1 k2 new k4 ", told[0], StringComparison.Ordinal);
        Assert.Contains(@"(\Recent k2 new k4 ", told[^1], StringComparison.Ordinal);
        AssertRefused("newer");
        client.Ask("SELECT Sent");
        Assert.Equal(@"* 1 FETCH (FLAGS (\Recent k1))", Assert.Single(client.Ask("FETCH 1 FLAGS")));

        void AssertRefused(string keywords)
        {
            string tag = client.Send($"STORE 1 +FLAGS ({keywords})");
            Assert.StartsWith($"{tag} NO [LIMIT]", client.ReadLine(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_session_that_idles_in_a_folder_is_ended_when_another_deletes_it()
    {
        int user = node.NextUser();
        using ImapDialogue idler = new(node.Imaps, user);
        using ImapDialogue other = new(node.Imaps, user);
        idler.Ask("SELECT Archive");
        idler.Idle();
        other.Ask("DELETE Archive");
        Assert.Equal("* BYE The selected mailbox has been deleted", idler.ReadLine());
    }

    [Fact]
    public void A_global_message_has_an_envelope_under_IMAP4rev2_only()
    {
        int user = node.NextUser();
        using ImapDialogue older = new(node.Imaps, user);
        using ImapDialogue newer = new(node.Imaps, user);
        older.Append("INBOX", "Content-Type: message/global\r\n\r\nSubject: x\r\n\r\ny\r\n"u8);
        older.Ask("SELECT INBOX");
        newer.Ask("ENABLE IMAP4rev2");
        newer.Ask("SELECT INBOX");
        const string Start = "* 1 FETCH (BODY (\"message\" \"global\" NIL NIL NIL \"7bit\" 17";

        // The second time the structure is in the cache.
        for (int i = 0; i < 2; i++)
        {
            Assert.Equal(
                Start + " (NIL \"x\" NIL NIL NIL NIL NIL NIL NIL NIL) "
                + "(\"text\" \"plain\" (\"charset\" \"us-ascii\") NIL NIL \"7bit\" 3 1) 3))",
                Assert.Single(newer.Ask("FETCH 1 BODY")));
            Assert.Equal(Start + "))", Assert.Single(older.Ask("FETCH 1 BODY")));
        }
    }
}
