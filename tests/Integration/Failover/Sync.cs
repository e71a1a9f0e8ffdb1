using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Search;
using Xunit;
using static MailCluster.Integration.Failover.NumberedMail;

namespace MailCluster.Integration.Failover;

/// <summary>A mail client's sync job. The user simply runs it again after an interruption.</summary>
/// <param name="Run">Runs the client once.</param>
/// <param name="AssertDone">Checks the mailbox and the client's local copy.</param>
internal sealed record Sync(string Program, Func<ToolResult> Run, Action AssertDone)
{
    /// <summary>One factory per client. Each also creates the messages that its client will sync.</summary>
    public static IReadOnlyList<Func<Desk, Sync>> All { get; } =
        [ByMbsync, ByOfflineimap, ByGetmail, ByCurl, ByMutt, ByImaplib, ByMailKit];

    private static Sync ByMbsync(Desk desk) =>
        BothWays("mbsync", desk, new Mbsync(desk.Folder, desk.Imaps, desk.Certificate, desk.User).Try);

    private static Sync ByOfflineimap(Desk desk) =>
        BothWays("offlineimap", desk, new Offlineimap(desk.Folder, desk.Imaps, desk.Certificate, desk.User).Try);

    /// <summary>Half of the messages are in the mailbox, the others in a Maildir.</summary>
    private static Sync BothWays(string program, Desk desk, Func<ToolResult> run)
    {
        desk.Deliver(Count / 2);
        foreach (string part in (string[])["cur", "new", "tmp"])
        {
            Directory.CreateDirectory(desk.Workplace.File($"mail/INBOX/{part}"));
        }

        for (int number = (Count / 2) + 1; number <= Count; number++)
        {
            desk.Workplace.Write($"mail/INBOX/cur/{number}.near:2,", Message(number));
        }

        return new(program, run, () => AssertCopied(desk, desk.Files("mail/INBOX/cur", "mail/INBOX/new")));
    }

    /// <summary>
    /// Fetches and archives. If getmail is interrupted between these two steps, it fetches the message again, as it
    /// would from any server.
    /// </summary>
    private static Sync ByGetmail(Desk desk)
    {
        desk.Deliver();
        Getmail getmail = new(desk.Folder, desk.Imaps, desk.User);
        return new("getmail", () => getmail.Try(moveTo: "Archive"), () =>
        {
            AssertArchived(desk);
            AssertEachOnceAndWhole([File.ReadAllText(getmail.Fetched)]);
        });
    }

    /// <summary>Saves each message in a file named by its UID.</summary>
    private static Sync ByCurl(Desk desk)
    {
        desk.Deliver();
        string[] arguments =
        [
            "-sSk", "--fail-early", "--user", $"{Node.User(desk.User)}:{Node.Password(desk.User)}",
            "--create-dirs", "-o", $"{desk.Folder}/mail/#1", $"imaps://{desk.Imaps}/INBOX;UID=[1-{Count}]",
        ];
        return new("curl", () => Tool.Try("curl", null, arguments), () => AssertCopied(desk, desk.Files("mail")));
    }

    /// <summary>
    /// Fetches every body to match it against a pattern, and archives the matches. All messages match.
    /// </summary>
    private static Sync ByMutt(Desk desk)
    {
        desk.Deliver();
        Mutt mutt = new(desk.Folder, desk.Imaps, desk.Certificate, desk.User);
        const string Keys = "<tag-pattern>~b.<enter><tag-prefix-cond><save-message>=Archive<enter><end-cond><quit>";
        return new("mutt", () => mutt.Press(Keys), () => AssertArchived(desk));
    }

    /// <summary>Archives each message and appends it to a file, so a lost move shows as a duplicate.</summary>
    private static Sync ByImaplib(Desk desk)
    {
        desk.Deliver();
        string script = $"""
            import imaplib
            def ok(answer):
                assert answer[0] == "OK", answer
                return answer[1]
            m = imaplib.IMAP4_SSL("{desk.Imaps.Address}", {desk.Imaps.Port})
            ok(m.login("{Node.User(desk.User)}", "{Node.Password(desk.User)}"))
            ok(m.select("INBOX"))
            with open("{desk.Folder}/fetched", "ab") as fetched:
                for uid in ok(m.uid("SEARCH", "ALL"))[0].split():
                    text = ok(m.uid("FETCH", uid, "BODY.PEEK[]"))[0][1]
                    ok(m.uid("MOVE", uid, "Archive"))
                    fetched.write(text)
            m.logout()
            """;
        return new("imaplib", () => Tool.Try("python3", null, "-c", script), () =>
        {
            AssertArchived(desk);
            AssertEachOnceAndWhole([File.ReadAllText(desk.Workplace.File("fetched"))]);
        });
    }

    /// <summary>Saves each unseen message and marks it as seen, so a lost flag shows as a duplicate.</summary>
    private static Sync ByMailKit(Desk desk)
    {
        desk.Deliver();
        List<string> kept = [];
        return new("MailKit", Fetch, () => AssertCopied(desk, kept));

        ToolResult Fetch()
        {
            try
            {
                using ImapClient client = ImapNode.Open(desk.Imaps, desk.User);
                IMailFolder inbox = client.Inbox!;
                inbox.Open(FolderAccess.ReadWrite);
                foreach (UniqueId uid in inbox.Search(SearchQuery.NotSeen))
                {
                    string text = MailKitMessages.Read(inbox, uid.Id, "");
                    inbox.Store(uid, new StoreFlagsRequest(StoreAction.Add, MessageFlags.Seen));
                    kept.Add(text);
                }

                return new ToolResult(0, "");
            }
            catch (Exception broken) when (broken is IOException or ImapProtocolException)
            {
                return new ToolResult(1, broken.Message);
            }
        }
    }

    private static void AssertCopied(Desk desk, IEnumerable<string> copy)
    {
        AssertEachOnceAndWhole(desk.Stored("INBOX"));
        AssertEachOnceAndWhole(copy);
    }

    private static void AssertArchived(Desk desk)
    {
        Assert.Empty(desk.Stored("INBOX"));
        AssertEachOnceAndWhole(desk.Stored("Archive"));
    }
}
