using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Imap;
using Xunit;
using static MailCluster.Integration.Support.MailKitMessages;

namespace MailCluster.Integration.Imap;

/// <summary>Runs command-line mail clients against one node, each with its own mailbox.</summary>
[Trait("Group", "quick")]
public sealed class ImapClientTests(ImapNode fixture) : IClassFixture<ImapNode>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private Node Node => fixture.Running;

    [Fact]
    [Trait("Requirement", "OFFINT-01")]
    public void Python_s_imaplib_uses_every_command_it_has()
    {
        Tool.Require("python3");
        int user = fixture.NextUser();
        string script = $"""
            import imaplib, ssl
            def ok(answer):
                assert answer[0] == "OK", answer
                return answer[1]
            m = imaplib.IMAP4("{fixture.Imap.Address}", {fixture.Imap.Port})
            assert "LOGINDISABLED" in m.capabilities, m.capabilities
            ok(m.starttls(ssl._create_unverified_context()))
            assert "LOGINDISABLED" not in m.capabilities, m.capabilities
            ok(m.login("{Node.User(user)}", "{Node.Password(user)}"))
            assert len(ok(m.list())) == 6 and len(ok(m.lsub())) == 6
            assert ok(m.namespace()) == [b'(("" "/")) (("Other Users/" "/")) NIL']
            ok(m.create("Work/Old")); ok(m.subscribe("Work/Old")); ok(m.unsubscribe("Work/Old"))
            letter = b"From: a@b.test\r\nSubject: one\r\nDate: Mon, 7 Feb 1994 21:52:25 -0800\r\n\r\nhello\r\n"
            ok(m.append("Work/Old", "(\\Seen $Label1)", imaplib.Time2Internaldate(1e9), letter))
            ok(m.append("Work/Old", None, None, letter.replace(b"one", b"two")))
            assert b"(MESSAGES 2 UNSEEN 1 UIDNEXT 3)" in ok(m.status("Work/Old", "(MESSAGES UNSEEN UIDNEXT)"))[0]
            assert ok(m.select("Work/Old")) == [b"2"]
            assert ok(m.fetch("1", "(RFC822)"))[0][1] == letter
            assert b'"one" ((NIL NIL "a" "b.test"))' in ok(m.fetch("1", "(ENVELOPE)"))[0]
            assert ok(m.search(None, "SUBJECT", "two")) == [b"2"] == ok(m.search("UTF-8", "UNSEEN"))
            assert ok(m.uid("SEARCH", "SINCE", "1-Jan-2001", "BEFORE", "1-Jan-2002")) == [b"1"]
            assert ok(m.uid("SEARCH", "SENTBEFORE", "8-Feb-1994", "KEYWORD", "$Label1")) == [b"1"]
            assert all(b"\\Flagged" in line for line in ok(m.store("1:2", "+FLAGS", "\\Flagged")))
            assert b"COPYUID" in ok(m.copy("1", "INBOX"))[0]
            ok(m.uid("MOVE", "2", "INBOX"))
            ok(m.store("1", "+FLAGS", "\\Deleted")); ok(m.noop()); ok(m.check())
            assert ok(m.expunge())[-1] == b"1"
            assert ok(m.getquotaroot("INBOX"))[0] == [b'"INBOX" ""']
            ok(m.close()); ok(m.rename("Work", "Job")); ok(m.delete("Job/Old"))
            assert m.delete("Job/Old")[0] == "NO"
            assert ok(m.select("INBOX", True)) == [b"2"]
            assert m.store("1", "FLAGS", "()")[0] == "NO"
            for wrong in ("FETCH 9 FLAGS", "SEARCH NONSENSE"):
                try:
                    m._simple_command(*wrong.split(" ", 1))
                except imaplib.IMAP4.error:
                    continue
                assert False, wrong
            m.logout()
            print("all well")
            """;
        Assert.Contains("all well", Tool.Run("python3", "-c", script), StringComparison.Ordinal);
    }

    [Fact]
    public void Curl_stores_lists_searches_and_reads_by_part()
    {
        Tool.Require("curl");
        int user = fixture.NextUser();
        string letter = Path.Combine(fixture.NewFolder("curl"), "letter");
        File.WriteAllText(letter, "From: a@b.test\r\nSubject: by curl\r\n\r\nhello\r\n");
        Curl(user, "/INBOX", "-T", letter);
        Assert.Contains("(\\HasNoChildren \\Sent) \"/\" \"Sent\"", Curl(user, "/"), StringComparison.Ordinal);
        Assert.Equal("* SEARCH 1", Curl(user, "/INBOX?SUBJECT%20curl").Trim());
        Assert.Equal(File.ReadAllText(letter), Curl(user, "/INBOX;UID=1").ReplaceLineEndings("\r\n"));
        Assert.Equal("hello", Curl(user, "/INBOX;UID=1;SECTION=TEXT").Trim());
        string changed = Curl(user, "/INBOX", "-X", "STORE 1 +FLAGS \\Answered");
        Assert.Contains("\\Answered", changed, StringComparison.Ordinal);
        Curl(user, "/INBOX", "-X", "MOVE 1 Archive");
        Assert.Equal("* SEARCH 1", Curl(user, "/Archive?ALL").Trim());
    }

    [Fact]
    [Trait("Requirement", "OFFINT-01")]
    public void Mbsync_keeps_a_maildir_and_the_mailbox_the_same_from_both_sides()
    {
        Tool.Require("mbsync");
        int user = fixture.NextUser();
        Deliver(user, 3);
        Mbsync mbsync = new(fixture.NewFolder("mbsync"), fixture.Imaps, fixture.Certificate, user);
        mbsync.Run();
        Assert.Equal(["message 1", "message 2", "message 3"], mbsync.Subjects("INBOX"));

        mbsync.Flag("INBOX", "message 1", "FS");
        mbsync.Move("INBOX", "message 2", "Archive");
        mbsync.Flag("INBOX", "message 3", "T");
        mbsync.Add("Near/Deep", "made near");
        using ImapClient client = ImapNode.Open(fixture.Imaps, user);
        IMailFolder far = client.GetFolder(client.PersonalNamespaces[0]).Create("Fär", isMessageFolder: true, Token)!;
        far.Append(new AppendRequest(Letter("made far"), MessageFlags.Answered), Token);
        mbsync.Run();

        Assert.Equal(["message 1"], mbsync.Subjects("INBOX"));
        Assert.Equal(["made far"], mbsync.Subjects("F&AOQ-r"));
        IList<IMessageSummary> inbox = Summaries(client.Inbox!);
        Assert.Equal("message 1", Assert.Single(inbox).Envelope!.Subject);
        Assert.Equal(MessageFlags.Flagged | MessageFlags.Seen, inbox[0].Flags!.Value & ~MessageFlags.Recent);
        Assert.Equal("message 2", Assert.Single(Summaries(client.GetFolder("Archive", Token))).Envelope!.Subject);
        Assert.Equal("made near", Assert.Single(Summaries(client.GetFolder("Near/Deep", Token))).Envelope!.Subject);

        client.GetFolder("Near/Deep", Token).Open(FolderAccess.ReadWrite, Token);
        client.GetFolder("Near/Deep", Token).MoveTo(0, far, Token);
        mbsync.Run();
        mbsync.Run();
        Assert.Empty(mbsync.Subjects("Near/Deep"));
        Assert.Equal(["made far", "made near"], mbsync.Subjects("F&AOQ-r"));
    }

    [Fact]
    public void Offlineimap_keeps_a_maildir_and_the_mailbox_the_same_from_both_sides()
    {
        Tool.Require("offlineimap");
        int user = fixture.NextUser();
        Deliver(user, 2);
        string folder = fixture.NewFolder("offlineimap");
        Offlineimap offlineimap = new(folder, fixture.Imaps, fixture.Certificate, user);
        offlineimap.Run();
        string[] found = Directory.GetFiles(Path.Combine(folder, "mail/INBOX/new"));
        Assert.Equal(2, found.Length);
        string first = found.Single(file => File.ReadAllText(file).Contains("message 1", StringComparison.Ordinal));
        File.Delete(first);
        File.WriteAllText(Path.Combine(folder, "mail/Drafts/new/1.here"), "Subject: made near\n\nhello\n");
        offlineimap.Run();

        using ImapClient client = ImapNode.Open(fixture.Imaps, user);
        Assert.Equal("message 2", Assert.Single(Summaries(client.Inbox!)).Envelope!.Subject);
        Assert.Equal("made near", Assert.Single(Summaries(client.GetFolder("Drafts", Token))).Envelope!.Subject);
    }

    [Fact]
    public void Getmail_fetches_each_message_once_and_moves_it()
    {
        Tool.Require("getmail");
        int user = fixture.NextUser();
        Deliver(user, 2);
        Getmail getmail = new(fixture.NewFolder("getmail"), fixture.Imaps, user);
        getmail.Run();
        AssertFetched(getmail.Fetched, 1, 2);
        Node.Deliver(user, "Subject: message 3\r\n\r\nhello\r\n");
        getmail.Run(moveTo: "Archive");
        AssertFetched(getmail.Fetched, 1, 2, 3);

        using ImapClient client = ImapNode.Open(fixture.Imaps, user);
        Assert.Empty(Summaries(client.Inbox!));
        Assert.Equal(3, Summaries(client.GetFolder("Archive", Token)).Count);
    }

    [Theory]
    [InlineData("keep", 2)]
    [InlineData("no keep", 0)]
    public void Fetchmail_fetches_what_is_not_seen_and_deletes_only_when_told_to(string keep, int left)
    {
        Tool.Require("fetchmail");
        int user = fixture.NextUser();
        Deliver(user, 2);
        string folder = fixture.NewFolder("fetchmail");
        string mailbox = Path.Combine(folder, "fetched");
        string configuration = Path.Combine(folder, "rc");
        File.WriteAllText(configuration, $"""
            poll {fixture.Imap.Address} service {fixture.Imap.Port} protocol IMAP timeout 30
              user "{Node.User(user)}" password "{Node.Password(user)}"
              sslproto "auto" no sslcertck {keep} no rewrite mda "cat >> {mailbox}"
            """ + "\n");
        Tool.Run("chmod", "600", configuration);
        string[] call = ["-f", configuration, "--nodetach", "--nosyslog", "--pidfile", $"{folder}/pid"];
        ToolResult fetched = Tool.TryInHome("fetchmail", folder, call);
        Assert.True(fetched.ExitCode == 0, fetched.Output);
        AssertFetched(mailbox, 1, 2);
        Assert.Equal(1, Tool.TryInHome("fetchmail", folder, call).ExitCode); // there is nothing new
        using ImapClient client = ImapNode.Open(fixture.Imaps, user);
        Assert.Equal(left, Summaries(client.Inbox!).Count);
    }

    [Fact]
    public void Mutt_flags_copies_and_saves_into_a_folder_that_it_makes()
    {
        Tool.Require("mutt");
        Tool.Require("script");
        int user = fixture.NextUser();
        Deliver(user, 3);
        Mutt mutt = new(fixture.NewFolder("mutt"), fixture.Imaps, fixture.Certificate, user);
        const string Keys = "<tag-pattern>~s.1<enter><tag-prefix><copy-message>=Archive<enter>"
            + "<search>~s.2<enter><flag-message><search>~s.3<enter><save-message>=Fresh<enter><quit>";
        ToolResult result = mutt.Press(Keys);
        Assert.True(result.ExitCode == 0, result.Output);

        using ImapClient client = ImapNode.Open(fixture.Imaps, user);
        IList<IMessageSummary> inbox = Summaries(client.Inbox!);
        Assert.Equal(["message 1", "message 2"], inbox.Select(message => message.Envelope!.Subject));
        Assert.True(inbox[1].Flags!.Value.HasFlag(MessageFlags.Flagged));
        Assert.Equal("message 1", Assert.Single(Summaries(client.GetFolder("Archive", Token))).Envelope!.Subject);
        Assert.Equal("message 3", Assert.Single(Summaries(client.GetFolder("Fresh", Token))).Envelope!.Subject);
    }

    private static void AssertFetched(string file, params int[] numbers) => Assert.Equal(
        numbers.Select(number => $"Subject: message {number}"),
        File.ReadAllLines(file).Where(line => line.StartsWith("Subject: ", StringComparison.Ordinal)));

    private void Deliver(int user, int messages)
    {
        for (int i = 1; i <= messages; i++)
        {
            Node.Deliver(user, $"From: sender@elsewhere.test\r\nSubject: message {i}\r\n\r\nhello\r\n");
        }
    }

    /// <param name="path">Path of the URL.</param>
    private string Curl(int user, string path, params string[] options) => Tool.Run(
        "curl",
        ["-sSk", "--user", $"{Node.User(user)}:{Node.Password(user)}", .. options, $"imaps://{fixture.Imaps}{path}"]);
}
