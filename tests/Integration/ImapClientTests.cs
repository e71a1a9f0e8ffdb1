using System.Diagnostics;
using System.Net;
using System.Text;
using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Search;
using MailKit.Security;
using MimeKit;
using Xunit;

namespace MailCluster.Integration;

/// <summary>Mail programs that keep their mail on the server, each with a mailbox of its own.</summary>
public sealed class ImapClientTests(ImapNode fixture) : IClassFixture<ImapNode>
{
    /// <summary>For what the server says by itself; a failure takes so long.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    public static TheoryData<string> Samples => [.. ImapSample.All.Select(sample => sample.Kind)];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private Node Node => fixture.Running;

    [Fact]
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
            assert ok(m.namespace()) == [b'(("" "/")) NIL NIL']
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
    public void A_bounce_and_other_rare_kinds_of_parts_are_listed()
    {
        string[] parts =
        [
            "text/rfc822-headers\n\nSubject: x", "message/delivery-status\n\nReporting-MTA: dns; a.test",
            "message/global\n\nSubject: x\n\ny", "message/global-headers\n\nSubject: x", "message/news\n\nSubject: x\n\ny",
            "message/external-body; access-type=URL\n\nContent-Type: image/png\n\n", "message/rfc822\n\n",
            "message/rfc822\nContent-Transfer-Encoding: base64\n\neA==", "multipart/mixed\n\nno boundary",
            "message/partial; id=1; number=1; total=2\n\nx", "text\n\nx", "\n\nx",
        ];
        int user = fixture.NextUser();
        foreach (string part in parts)
        {
            Node.Deliver(user, "Content-Type: multipart/report; boundary=q\r\n\r\n--q\r\nContent-Type: "
                + part.ReplaceLineEndings("\r\n") + "\r\n--q--\r\n");
        }

        using ImapClient client = ImapNode.Open(fixture.Imaps, user);
        client.Inbox!.Open(FolderAccess.ReadOnly, Token);
        IList<IMessageSummary> listed = client.Inbox.Fetch(
            0, -1, MessageSummaryItems.BodyStructure | MessageSummaryItems.UniqueId, Token);
        Assert.Equal(parts.Length, listed.Count);
        Assert.All(listed, message => Assert.NotNull(
            client.Inbox.GetBodyPart(message.UniqueId, Assert.Single(message.BodyParts), Token)));
    }

    [Fact]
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
        // Not STARTTLS: its reader may end before the reply has come (imaplib2 3.05), and then it waits for ever.
        File.WriteAllText(Path.Combine(folder, "rc"), $"""
            [general]
            accounts = test
            metadata = {folder}/state
            ui = basic
            [Account test]
            localrepository = near
            remoterepository = far
            [Repository near]
            type = Maildir
            localfolders = {folder}/mail
            [Repository far]
            type = IMAP
            remotehost = localhost
            remoteport = {fixture.Imaps.Port}
            remoteuser = {Node.User(user)}
            remotepass = {Node.Password(user)}
            ssl = yes
            starttls = no
            sslcacertfile = {fixture.Certificate}
            """ + "\n");
        Offlineimap(folder);
        string[] found = Directory.GetFiles(Path.Combine(folder, "mail/INBOX/new"));
        Assert.Equal(2, found.Length);
        string first = found.Single(file => File.ReadAllText(file).Contains("message 1", StringComparison.Ordinal));
        File.Delete(first);
        File.WriteAllText(Path.Combine(folder, "mail/Drafts/new/1.here"), "Subject: made near\n\nhello\n");
        Offlineimap(folder);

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
        string folder = fixture.NewFolder("getmail");
        string mailbox = Path.Combine(folder, "fetched");
        string rules = $"""
            [retriever]
            type = SimpleIMAPSSLRetriever
            server = {fixture.Imaps.Address}
            port = {fixture.Imaps.Port}
            username = {Node.User(user)}
            password = {Node.Password(user)}
            mailboxes = ("INBOX",)
            [destination]
            type = MDA_external
            path = /usr/bin/tee
            arguments = ("-a", "{mailbox}")
            allow_root_commands = true
            [options]
            read_all = false
            delivered_to = false
            received = false
            """ + "\n";
        File.WriteAllText(Path.Combine(folder, "rc"), rules);
        Tool.Run("getmail", "--getmaildir", folder, "--rcfile", "rc");
        AssertFetched(mailbox, 1, 2);
        Node.Deliver(user, "Subject: message 3\r\n\r\nhello\r\n");
        File.WriteAllText(
            Path.Combine(folder, "rc"),
            rules.Replace("\n[destination]", "\nmove_on_delete = Archive\n[destination]", StringComparison.Ordinal)
                + "delete = true\n");
        Tool.Run("getmail", "--getmaildir", folder, "--rcfile", "rc");
        AssertFetched(mailbox, 1, 2, 3);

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
        ToolResult fetched = InHome("fetchmail", folder, call);
        Assert.True(fetched.ExitCode == 0, fetched.Output);
        AssertFetched(mailbox, 1, 2);
        Assert.Equal(1, InHome("fetchmail", folder, call).ExitCode); // there is nothing new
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
        string folder = fixture.NewFolder("mutt");
        File.WriteAllText(Path.Combine(folder, "rc"), $"""
            set imap_user="{Node.User(user)}"
            set imap_pass="{Node.Password(user)}"
            set ssl_force_tls=yes
            set ssl_verify_host=no
            set certificate_file="{fixture.Certificate}"
            set folder="imaps://{fixture.Imaps}/"
            set header_cache="{folder}/headers"
            set imap_condstore=yes
            set delete=yes
            set quit=yes
            set confirmappend=no
            set confirmcreate=no
            """ + "\n");
        const string Keys = "<tag-pattern>~s.1<enter><tag-prefix><copy-message>=Archive<enter>"
            + "<search>~s.2<enter><flag-message><search>~s.3<enter><save-message>=Fresh<enter><quit>";
        string command = $"mutt -n -F {folder}/rc -f imaps://{fixture.Imaps}/INBOX -e 'push \"{Keys}\"'";
        ToolResult result = InHome("script", folder, "-qec", command, "/dev/null");
        Assert.True(result.ExitCode == 0, result.Output);

        using ImapClient client = ImapNode.Open(fixture.Imaps, user);
        IList<IMessageSummary> inbox = Summaries(client.Inbox!);
        Assert.Equal(["message 1", "message 2"], inbox.Select(message => message.Envelope!.Subject));
        Assert.True(inbox[1].Flags!.Value.HasFlag(MessageFlags.Flagged));
        Assert.Equal("message 1", Assert.Single(Summaries(client.GetFolder("Archive", Token))).Envelope!.Subject);
        Assert.Equal("message 3", Assert.Single(Summaries(client.GetFolder("Fresh", Token))).Envelope!.Subject);
    }

    [Fact]
    public void MailKit_finds_folders_by_their_use_and_makes_renames_and_removes_others()
    {
        using ImapClient client = ImapNode.Open(fixture.Imaps, fixture.NextUser());
        (SpecialFolder, string)[] uses =
        [
            (SpecialFolder.Sent, "Sent"), (SpecialFolder.Drafts, "Drafts"), (SpecialFolder.Junk, "Junk"),
            (SpecialFolder.Trash, "Trash"), (SpecialFolder.Archive, "Archive"),
        ];
        Assert.All(uses, use => Assert.Equal(use.Item2, client.GetFolder(use.Item1)!.FullName));
        IMailFolder root = client.GetFolder(client.PersonalNamespaces[0]);
        IMailFolder parent = root.Create("Ä & \"B\"", isMessageFolder: true, Token)!;
        IMailFolder child = parent.Create("你好", isMessageFolder: true, Token)!;
        child.Subscribe(Token);
        child.Append(new AppendRequest(Letter("x")), Token);
        parent.Rename(root, "New", Token);
        Assert.Equal("New/你好", child.FullName);
        child.Status(StatusItems.Count | StatusItems.Unread | StatusItems.Size | StatusItems.HighestModSeq, Token);
        Assert.Equal((1, 1), (child.Count, child.Unread));
        Assert.Contains(
            root.GetSubfolders(StatusItems.Count, subscribedOnly: false, Token), folder => folder.FullName == "New");
        child.Delete(Token);
        Assert.Empty(parent.GetSubfolders(subscribedOnly: false, Token));
    }

    [Fact]
    public void MailKit_fetches_searches_stores_moves_and_deletes()
    {
        using ImapClient client = ImapNode.Open(fixture.Imaps, fixture.NextUser());
        IMailFolder inbox = client.Inbox!;
        DateTimeOffset date = new(2001, 9, 9, 1, 46, 40, TimeSpan.FromHours(2));
        MimeMessage letter = Letter("Grüße");
        letter.Body = new BodyBuilder
        {
            TextBody = "Schöne Grüße", HtmlBody = "<b>Schöne Grüße</b>",
            Attachments = { { "Ä.bin", new byte[3000], new ContentType("application", "octet-stream") } },
        }.ToMessageBody();
        inbox.Append(new AppendRequest(letter, MessageFlags.Seen, ["$Label1"], date), Token);
        inbox.Append(new AppendRequest(Letter("second")), Token);
        inbox.Open(FolderAccess.ReadWrite, Token);
        Assert.True(inbox.Supports(FolderFeature.ModSequences));

        IList<IMessageSummary> all = inbox.Fetch(
            0, -1, MessageSummaryItems.All | MessageSummaryItems.UniqueId | MessageSummaryItems.BodyStructure
                | MessageSummaryItems.ModSeq | MessageSummaryItems.PreviewText, Token);
        Assert.Equal(["Grüße", "second"], all.Select(message => message.Envelope!.Subject));
        Assert.Equal("Jörg", all[0].Envelope!.From.Mailboxes.Single().Name);
        Assert.Equal(letter.MessageId, all[0].Envelope!.MessageId);
        Assert.Equal(date, all[0].InternalDate);
        Assert.Equal(["$Label1"], all[0].Keywords!);
        Assert.Contains("Schöne Grüße", all[0].PreviewText, StringComparison.Ordinal);
        BodyPartBasic attachment = Assert.Single(all[0].Attachments);
        Assert.Equal("Ä.bin", attachment.FileName);
        MimePart file = (MimePart)inbox.GetBodyPart(all[0].UniqueId, attachment, Token);
        using MemoryStream content = new();
        file.Content!.DecodeTo(content, Token);
        Assert.Equal(new byte[3000], content.ToArray());
        TextPart text = (TextPart)inbox.GetBodyPart(all[0].UniqueId, all[0].TextBody!, Token);
        Assert.Equal("Schöne Grüße", text.Text.Trim());
        Assert.Equal(letter.Body.ToString(), inbox.GetMessage(all[0].UniqueId, Token).Body!.ToString());
        AssertPieces(inbox, all[0]);
        Search(inbox, all);

        UniqueId second = all[1].UniqueId;
        ulong before = inbox.HighestModSeq;
        Assert.True(inbox.Store(second, new StoreFlagsRequest(StoreAction.Add, MessageFlags.Flagged), Token));
        IList<UniqueId> conflicts = inbox.Store(
            [all[0].UniqueId, second],
            new StoreFlagsRequest(StoreAction.Add, MessageFlags.Deleted) { UnchangedSince = before }, Token);
        Assert.Equal([second], conflicts);
        Assert.Equal(2, inbox.Fetch(
            0, -1, new FetchRequest(MessageSummaryItems.Flags | MessageSummaryItems.UniqueId) { ChangedSince = before },
            Token).Count);

        UniqueIdMap moved = inbox.MoveTo([second], client.GetFolder("Archive", Token), Token);
        Assert.Equal([second], moved.Source);
        inbox.Expunge([all[0].UniqueId], Token);
        Assert.Equal(0, inbox.Count);
        IList<IMessageSummary> archive = Summaries(client.GetFolder("Archive", Token));
        Assert.Equal(moved.Destination, archive.Select(message => message.UniqueId));
    }

    [Fact]
    public void MailKit_that_compresses_appends_many_reads_them_and_hears_of_more()
    {
        int user = fixture.NextUser();
        using ImapClient client = ImapNode.Open(fixture.Imaps, user);
        AssertCompresses(client, Node, user);
    }

    [Fact]
    public void So_it_does_without_TLS()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        ImapNode.Configure(settings);
        settings.Root["Imap"]!["LoginType"] = "PlainTextLogin";
        using Node node = Node.Start(settings);
        IPEndPoint imap = node.Endpoint("imap");
        using ImapClient client = new();
        client.Connect(imap.Address.ToString(), imap.Port, SecureSocketOptions.None, Token);
        client.Authenticate(Node.User(1), Node.Password(1), Token);
        AssertCompresses(client, node, 1);
    }

    [Fact]
    public void A_client_that_says_it_compresses_and_does_not_is_sent_away()
    {
        using ImapDialogue client = new(fixture.Imaps, fixture.NextUser());
        client.Ask("COMPRESS DEFLATE");
        client.Send("NOOP");
        client.Send("NOOP");
        Assert.Throws<EndOfStreamException>(() => client.ReadTo("never"));
    }

    [Fact]
    public void MailKit_has_messages_sorted_by_what_people_read()
    {
        using ImapClient client = ImapNode.Open(fixture.Imaps, fixture.NextUser());
        IMailFolder inbox = client.Inbox!;
        (string Subject, string From, int Hour)[] letters =
            [("Re: beta", "zoe@a.test", 3), ("Alpha", "Ann@z.test", 9), ("beta", "kim@m.test", 6), ("Fwd: alpha", "bob@b.test", 1)];
        foreach ((string subject, string from, int hour) in letters)
        {
            MimeMessage letter = Letter(subject);
            letter.From.Clear();
            letter.From.Add(new MailboxAddress("Aaa", from));
            letter.Date = new DateTimeOffset(2026, 1, subject == "beta" ? 2 : 1, hour, 0, 0, TimeSpan.FromHours(hour));
            inbox.Append(new AppendRequest(letter), Token);
        }

        inbox.Open(FolderAccess.ReadOnly, Token);
        Assert.Equal("2 4 1 3", Sorted(OrderBy.Subject));
        Assert.Equal("3 1 2 4", Sorted(OrderBy.ReverseSubject, OrderBy.ReverseDate));
        Assert.Equal("2 4 3 1", Sorted(OrderBy.From));
        Assert.Equal("1 2 4 3", Sorted(OrderBy.Date));
        Assert.Equal("1 2 3 4", Sorted(OrderBy.Arrival));

        string Sorted(params OrderBy[] order) => string.Join(' ', inbox.Sort(SearchQuery.All, order, Token));
    }

    [Fact]
    public void MailKit_that_idles_hears_of_new_changed_and_removed_messages()
    {
        int user = fixture.NextUser();
        using ImapClient idle = ImapNode.Open(fixture.Imaps, user);
        using ImapClient other = ImapNode.Open(fixture.Imaps, user);
        idle.Inbox!.Open(FolderAccess.ReadOnly, Token);
        Node.Deliver(user, "Subject: one\r\n\r\nhello\r\n");
        other.Inbox!.Open(FolderAccess.ReadWrite, Token);

        List<string> heard = [];
        idle.Inbox.CountChanged += (_, _) => Note($"{idle.Inbox.Count} messages");
        idle.Inbox.MessageFlagsChanged += (_, change) =>
            Note($"{change.Index} {change.Flags & ~MessageFlags.Recent}");
        idle.Inbox.MessageExpunged += (_, removed) => Note($"{removed.Index} removed");
        Hear("1 messages", static () => { });
        Hear("0 Flagged", () => other.Inbox.Store(
            0, new StoreFlagsRequest(StoreAction.Add, MessageFlags.Flagged), Token));
        Hear("2 messages", () => Node.Deliver(user, "Subject: two\r\n\r\nhello\r\n"));
        Hear("0 removed", () => other.Inbox.MoveTo(0, other.GetFolder("Archive", Token), Token));
        Assert.Equal(["1 messages", "0 Flagged", "2 messages", "0 removed", "1 messages"], heard);

        void Hear(string what, Action cause)
        {
            using CancellationTokenSource done = new(Patience);
            Task idling = idle.IdleAsync(done.Token, Token);
            cause();
            Until.True(() => idling.IsCompleted || IsHeard(what), what, Patience);
            done.Cancel();
            idling.GetAwaiter().GetResult();
        }

        void Note(string what)
        {
            lock (heard)
            {
                heard.Add(what);
            }
        }

        bool IsHeard(string what)
        {
            lock (heard)
            {
                return heard.Contains(what);
            }
        }
    }

    [Theory]
    [MemberData(nameof(Samples))]
    public void What_is_sent_or_stored_is_fetched_as_it_was_whole_and_by_part(string kind)
    {
        ImapSample sample = ImapSample.All.Single(each => each.Kind == kind);
        int user = fixture.NextUser();
        using (Dialogue smtp = Dialogue.Smtp(Node.Smtp))
        {
            string body = sample.IsBinary ? "BINARYMIME" : "8BITMIME";
            Sending.Envelope(smtp, "sender@elsewhere.test", $" BODY={body}", Node.User(user));
            smtp.Send($"BDAT {sample.Octets.Length} LAST\r\n");
            smtp.Send(sample.Octets);
            smtp.Expect("250");
        }

        using ImapClient client = ImapNode.Open(fixture.Imaps, user);
        AssertSame(client.Inbox!, sample);
        if (!sample.IsBinary)
        {
            using ImapDialogue wire = new(fixture.Imaps, user);
            wire.Append("Archive", sample.Octets);
            IMailFolder archive = client.GetFolder("Archive", Token);
            AssertSame(archive, sample);
            Assert.Equal(sample.Octets.Length, Read(archive, archive.UidNext!.Value.Id - 1, "").Length);
        }
    }

    private static void AssertCompresses(ImapClient client, Node node, int user)
    {
        Assert.True(client.Capabilities.HasFlag(ImapCapabilities.Compress | ImapCapabilities.MultiAppend));
        client.Compress(Token);
        IMailFolder inbox = client.Inbox!;
        MimeMessage[] letters = [.. Enumerable.Range(0, 60).Select(number => Letter($"message {number}"))];
        letters[7].Body = new TextPart("plain") { Text = string.Join("\r\n", Enumerable.Range(0, 40_000)) };
        IList<UniqueId> uids = inbox.Append([.. letters.Select(letter => new AppendRequest(letter))], Token);
        Assert.Equal(letters.Length, uids.Count);
        inbox.Open(FolderAccess.ReadWrite, Token);
        Assert.Equal(letters.Length, inbox.Count);
        Assert.Equal(((TextPart)letters[7].Body!).Text, ((TextPart)inbox.GetMessage(7, Token).Body!).Text.TrimEnd());

        // Long enough for the server to put the compressor away.
        using CancellationTokenSource done = new(Patience);
        Task idling = client.IdleAsync(done.Token, Token);
        Assert.False(idling.Wait(2500, Token));
        inbox.CountChanged += (_, _) => done.Cancel();
        node.Deliver(user, "Subject: one more\r\n\r\nhello\r\n");
        idling.GetAwaiter().GetResult();
        Assert.Equal("one more", inbox.GetMessage(letters.Length, Token).Subject);
        client.Disconnect(quit: true, Token);
    }

    private static void AssertSame(IMailFolder folder, ImapSample sample)
    {
        folder.Open(FolderAccess.ReadOnly, Token);
        IMessageSummary summary = Assert.Single(folder.Fetch(
            0, -1, MessageSummaryItems.UniqueId | MessageSummaryItems.BodyStructure | MessageSummaryItems.Size, Token));
        string sent = sample.Fetched;
        string whole = Read(folder, summary.UniqueId.Id, "");
        Assert.Equal((long)whole.Length, (long)summary.Size!.Value);
        sent += sent.EndsWith("\r\n", StringComparison.Ordinal) ? "" : "\r\n";
        Assert.EndsWith(sent, whole, StringComparison.Ordinal);
        if (sample.Structure.Length > 0)
        {
            Assert.Equal(sample.Structure, Show(summary.Body!));
        }

        foreach ((string section, string text) in sample.Sections)
        {
            Assert.Equal((section, text), (section, Read(folder, summary.UniqueId.Id, section)));
        }

        Assert.All(Leaves(summary.Body!).Where(part => sample.Sections.ContainsKey(part.PartSpecifier)), part =>
            Assert.Equal(sample.Sections[part.PartSpecifier].Length, (int)part.Octets));
    }

    private static string Read(IMailFolder folder, uint uid, string section)
    {
        using Stream stream = folder.GetStream(new UniqueId(uid), section, Token);
        using MemoryStream octets = new();
        stream.CopyTo(octets);
        return Encoding.Latin1.GetString(octets.ToArray());
    }

    private static string Show(BodyPart part) => part switch
    {
        BodyPartMultipart all => $"{all.ContentType.MimeType}({string.Join(',', all.BodyParts.Select(Show))})",
        BodyPartMessage { Body: { } body } => $"{part.ContentType.MimeType}({Show(body)})",
        _ => part.ContentType.MimeType,
    };

    private static IEnumerable<BodyPartBasic> Leaves(BodyPart part) => part switch
    {
        BodyPartMultipart all => all.BodyParts.SelectMany(Leaves),
        BodyPartBasic one => [one],
        _ => [],
    };

    /// <summary>BODY[]&lt;n.m&gt;: the message in pieces is the message, and behind its end there is nothing.</summary>
    private static void AssertPieces(IMailFolder folder, IMessageSummary summary)
    {
        string whole = Read(folder, summary.UniqueId.Id, "");
        StringBuilder pieces = new();
        const int Piece = 1000;
        for (int at = 0; at <= whole.Length; at += Piece)
        {
            using Stream stream = folder.GetStream(summary.UniqueId, at, Piece, Token);
            using StreamReader reader = new(stream, Encoding.Latin1);
            pieces.Append(reader.ReadToEnd());
        }

        Assert.Equal(whole, pieces.ToString());
        Assert.Equal((uint)whole.Length, summary.Size);
    }

    private static void Search(IMailFolder folder, IList<IMessageSummary> all)
    {
        UniqueId first = all[0].UniqueId;
        UniqueId second = all[1].UniqueId;
        (SearchQuery Query, UniqueId[] Found)[] searches =
        [
            (SearchQuery.All, [first, second]),
            (SearchQuery.SubjectContains("GRÜSSE").Or(SearchQuery.SubjectContains("grüße")), [first]),
            (SearchQuery.BodyContains("schöne"), [first]),
            (SearchQuery.MessageContains("second"), [second]),
            (SearchQuery.FromContains("Jörg").And(SearchQuery.NotSeen), [second]),
            (SearchQuery.HasKeyword("$Label1"), [first]),
            (SearchQuery.DeliveredBefore(new DateTime(2002, 1, 1)), [first]),
            (SearchQuery.LargerThan(3000), [first]),
            (SearchQuery.HeaderContains("Message-ID", all[1].Envelope!.MessageId!), [second]),
            (SearchQuery.Not(SearchQuery.Uids([first])), [second]),
            (SearchQuery.ChangedSince(all[1].ModSeq!.Value), [second]),
            (SearchQuery.Answered, []),
        ];
        Assert.All(searches, search => Assert.Equal(search.Found, folder.Search(search.Query, Token)));
        SearchResults results = folder.Search(
            SearchOptions.Count | SearchOptions.Min | SearchOptions.Max | SearchOptions.All, SearchQuery.All, Token);
        Assert.Equal((2, first, second), (results.Count, results.Min!.Value, results.Max!.Value));
    }

    private static IList<IMessageSummary> Summaries(IMailFolder folder)
    {
        folder.Open(FolderAccess.ReadOnly, Token);
        return folder.Fetch(
            0, -1, MessageSummaryItems.Envelope | MessageSummaryItems.Flags | MessageSummaryItems.UniqueId, Token);
    }

    private static MimeMessage Letter(string subject)
    {
        MimeMessage letter = new() { Subject = subject, Body = new TextPart("plain") { Text = "hello\r\n" } };
        letter.From.Add(new MailboxAddress("Jörg", "joerg@elsewhere.test"));
        return letter;
    }

    private static void AssertFetched(string file, params int[] numbers) => Assert.Equal(
        numbers.Select(number => $"Subject: message {number}"),
        File.ReadAllLines(file).Where(line => line.StartsWith("Subject: ", StringComparison.Ordinal)));

    private static ToolResult InHome(string program, string home, params string[] arguments)
    {
        ProcessStartInfo start = new(program, arguments);
        start.Environment["HOME"] = home;
        start.Environment["FETCHMAILHOME"] = home;
        start.Environment["TERM"] = "dumb";
        return Tool.Try(start, "");
    }

    private static void Offlineimap(string folder)
    {
        ToolResult result = InHome("offlineimap", folder, "-o", "-c", $"{folder}/rc");
        Assert.True(
            result.ExitCode == 0 && !result.Output.Contains("ERROR", StringComparison.Ordinal), result.Output);
    }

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
