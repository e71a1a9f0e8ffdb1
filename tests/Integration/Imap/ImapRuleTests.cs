using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Imap;

/// <summary>Tests IMAP rules that need the real mailbox and store and cannot be compared with Dovecot.</summary>
[Trait("Group", "quick")]
public sealed class ImapRuleTests(ImapNode node) : IClassFixture<ImapNode>
{
    [Fact]
    public void At_the_limit_a_keyword_that_no_message_has_makes_room_for_a_new_one()
    {
        using ImapDialogue client = new(node.Imaps, node.NextUser());
        client.Append("Sent (k1)", "Subject: a\r\n\r\n"u8);
        client.Append("INBOX", "Subject: b\r\n\r\n"u8);
        client.Ask("SELECT INBOX");
        string all = Keywords(1023);
        Assert.Contains($"{all})]", client.Ask($"STORE 1 +FLAGS ({all})")[1], StringComparison.Ordinal);
        AssertRefused("new");

        // k1 is still on the message in Sent.
        client.Ask("STORE 1 -FLAGS (k1 k2 k3)");
        AssertRefused("k2 new newer");
        List<string> told = client.Ask("STORE 1 +FLAGS (k2 new)");
        Assert.Contains(" k1 k2 new k4 ", told[0], StringComparison.Ordinal);
        Assert.Contains(@"(\Recent k2 new k4 ", told[^1], StringComparison.Ordinal);
        AssertRefused("newer");
        client.Ask("STORE 1 -FLAGS (k500)");
        Assert.Contains(" k499 newer k501 ", client.Ask("STORE 1 +FLAGS (newer)")[^1], StringComparison.Ordinal);

        // APPEND does not fail at the limit: the message keeps the keywords that the mailbox has.
        client.Append("Sent (k1000 newest)", "Subject: c\r\n\r\n"u8);
        client.Ask("SELECT Sent");
        Assert.Equal(@"* 1 FETCH (FLAGS (\Recent k1))", Assert.Single(client.Ask("FETCH 1 FLAGS")));
        Assert.Equal(@"* 2 FETCH (FLAGS (\Recent k1000))", Assert.Single(client.Ask("FETCH 2 FLAGS")));

        void AssertRefused(string keywords)
        {
            string tag = client.Send($"STORE 1 +FLAGS ({keywords})");
            Assert.StartsWith($"{tag} NO [LIMIT]", client.ReadLine(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Hundreds_of_keywords_are_stored_searched_copied_and_replaced()
    {
        using ImapDialogue client = new(node.Imaps, node.NextUser());
        client.Append($"INBOX ({Keywords(300)})", "Subject: a\r\n\r\n"u8);
        client.Append("INBOX (K64 $Forwarded)", "Subject: b\r\n\r\n"u8);
        client.Ask("SELECT INBOX");

        Assert.Equal("* SEARCH 1 2", Assert.Single(client.Ask("SEARCH KEYWORD k64")));
        Assert.Equal("* SEARCH 2", Assert.Single(client.Ask("SEARCH UNKEYWORD k300")));
        client.Ask("COPY 1:2 Sent");
        Assert.Equal(@"* 1 FETCH (UID 1 FLAGS (\Recent k2 k200))", client.Ask("STORE 1 FLAGS (k2 k200)")[^1]);
        Assert.Empty(client.Ask("STORE 2 -FLAGS.SILENT (k64)"));
        client.Ask("MOVE 2 Sent");
        client.Ask("SELECT Sent");
        Assert.Equal(
            [
                $@"* 1 FETCH (FLAGS (\Recent {Keywords(300)}))", @"* 2 FETCH (FLAGS (\Recent k64 $Forwarded))",
                @"* 3 FETCH (FLAGS (\Recent $Forwarded))",
            ],
            client.Ask("FETCH 1:* FLAGS"));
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

    private static string Keywords(int count) =>
        string.Join(' ', Enumerable.Range(1, count).Select(number => $"k{number}"));
}
