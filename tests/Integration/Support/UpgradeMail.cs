using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>Changes mailboxes through SMTP, IMAP and POP3, and checks that a node has exactly the result.</summary>
internal sealed partial class UpgradeMail(int users)
{
    private readonly List<(int User, string Folder, string Subject, string Flags)> _expected = [];
    private readonly HashSet<string> _identities = [];
    private int _rounds;

    /// <summary>In every mailbox, one node adds messages and the other changes them.</summary>
    public void Write(Node adding, Node changing, Action waitUntilDelivered)
    {
        string round = $"round{++_rounds}";
        for (int user = 1; user <= users; user++)
        {
            adding.Deliver(user, Text($"{round}-delivered"));
            adding.Deliver(user, Text($"{round}-deleted"));
        }

        waitUntilDelivered();
        for (int user = 1; user <= users; user++)
        {
            using (Dialogue pop3 = Dialogue.Pop3(changing.Pop3, Node.User(user), Node.Password(user)))
            {
                pop3.Ask($"DELE {pop3.Ask("STAT", "+OK").Split(' ')[1]}", "+OK");
                pop3.Ask("QUIT", "+OK");
            }

            using ImapDialogue first = new(adding.Endpoint("imaps"), user);
            foreach (string fate in (string[])["expunged", "moved", "copied"])
            {
                first.Append($"INBOX (\\Seen {round})", Encoding.ASCII.GetBytes(Text($"{round}-{fate}")));
            }

            using ImapDialogue second = new(changing.Endpoint("imaps"), user);
            second.Ask("SELECT INBOX");
            second.Ask("STORE * +FLAGS (\\Flagged $Work)");
            second.Ask("COPY * Archive");
            second.Ask("STORE * -FLAGS (\\Seen)");
            string[] uids = second.Ask($"UID SEARCH KEYWORD {round}").Single().Split(' ')[2..];
            second.Ask($"UID STORE {uids[0]},{uids[1]} +FLAGS (\\Deleted)");
            second.Ask($"UID MOVE {uids[1]} Trash");
            second.Ask("EXPUNGE");
            _expected.Add((user, "INBOX", $"{round}-delivered", ""));
            _expected.Add((user, "INBOX", $"{round}-copied", $"$Work \\Flagged {round}"));
            _expected.Add((user, "Archive", $"{round}-copied", $"$Work \\Flagged \\Seen {round}"));
            _expected.Add((user, "Trash", $"{round}-moved", $"\\Deleted \\Seen {round}"));
        }
    }

    /// <summary>Copies and moves more messages than the new version writes in one commit.</summary>
    public void WriteMany(Node node, int user)
    {
        string subject = $"bulk{++_rounds}";
        using ImapDialogue imap = new(node.Endpoint("imaps"), user);
        imap.Ask($"CREATE {subject}");
        imap.Append($"{subject} (bulk)", Encoding.ASCII.GetBytes(Text(subject)));
        for (int doubling = 0; doubling < 11; doubling++)
        {
            imap.Ask($"SELECT {subject}");
            imap.Ask($"COPY 1:* {subject}");
        }

        imap.Ask($"SELECT {subject}");
        imap.Ask("STORE 1:1100 +FLAGS.SILENT (\\Answered)");
        imap.Ask("MOVE 1:1100 Sent");
        imap.Ask("UNSELECT");
        imap.Ask($"DELETE {subject}");
        _expected.AddRange(Enumerable.Repeat((user, "Sent", subject, "\\Answered bulk"), 1100));
    }

    /// <summary>Restores all that <see cref="Write"/> has removed. Call it before <see cref="WriteMany"/>.</summary>
    public void Restore(Node node, int user)
    {
        node.Admin("mailbox", "restore", Node.User(user));
        for (int round = 1; round <= _rounds; round++)
        {
            _expected.Add((user, "INBOX", $"round{round}-deleted", ""));
            _expected.Add((user, "INBOX", $"round{round}-expunged", $"\\Seen round{round}"));
        }
    }

    /// <summary>Also checks that every UID and unique-id of earlier calls still names the same message.</summary>
    public void AssertIntact(Node node)
    {
        List<(int, string, string, string)> found = [];
        HashSet<string> identities = [];
        Dictionary<string, JsonElement> usage = Json(node, "usage", "--domain", "example.test").EnumerateArray()
            .ToDictionary(row => row.GetProperty("name").GetString()!);
        for (int user = 1; user <= users; user++)
        {
            using ImapDialogue imap = new(node.Endpoint("imaps"), user);
            List<Message> messages = [.. ((string[])["INBOX", "Archive", "Sent", "Trash"]).SelectMany(
                folder => ReadFolder(imap, folder))];
            found.AddRange(messages.Select(message => (user, message.Folder, message.Subject, message.Flags)));
            identities.UnionWith(messages.Select(message => $"{user} {message}"));
            List<StoredMessage> maildrop = node.Mailbox(user);
            Assert.Equal(messages.Count(message => message.Folder == "INBOX"), maildrop.Count);
            identities.UnionWith(maildrop.Select(message => $"{user} {message.Uidl} {message.Text}"));
            Assert.Equal((messages.Count, messages.Sum(message => message.Size)), Totals([usage[Node.User(user)]]));
        }

        Assert.Equal(_expected.Order(), found.Order());
        Assert.Empty(_identities.Except(identities));
        _identities.UnionWith(identities);
        Assert.Equal(
            usage[Node.User(1)].GetProperty("octets").GetInt64(),
            Json(node, "quota", "show", Node.User(1)).GetProperty("usedOctets").GetInt64());
        AssertTotals(node);
    }

    /// <summary>The running totals of the tenants equal the sum over their users.</summary>
    public static void AssertTotals(Node node)
    {
        JsonElement[] rows = [.. Json(node, "domain", "list").EnumerateArray().SelectMany(
            domain => Json(node, "usage", "--domain", domain.GetProperty("name").GetString()!).EnumerateArray())];
        JsonElement[] tenants = [.. Json(node, "usage").EnumerateArray()];
        Assert.Equal(Totals(rows), Totals(tenants));
        Assert.Equal(Sum(rows, "users"), Sum(tenants, "users"));
    }

    /// <summary>Checks STATUS against the messages that FETCH returns.</summary>
    private static List<Message> ReadFolder(ImapDialogue imap, string folder)
    {
        string status = imap.Ask($"STATUS {folder} (MESSAGES UNSEEN DELETED RECENT SIZE UIDVALIDITY)").Single();
        imap.Ask($"EXAMINE {folder}");
        List<string> lines = imap.Ask("UID FETCH 1:* (FLAGS RFC822.SIZE ENVELOPE)");
        imap.Ask("UNSELECT");
        List<Message> messages = [.. lines.Select(line => new Message(
            folder, Number(status, "UIDVALIDITY"), Number(line, "UID"), Subject().Match(line).Value,
            string.Join(' ', Flags().Match(line).Value.Split(' ').Except(["\\Recent"]).Order(StringComparer.Ordinal)),
            Number(line, "RFC822.SIZE")))];
        long With(string flag) => lines.Count(line => line.Contains(flag, StringComparison.Ordinal));
        Assert.Equal(
            [lines.Count, lines.Count - With("\\Seen"), With("\\Deleted"), With("\\Recent"), messages.Sum(m => m.Size)],
            ((string[])["MESSAGES", "UNSEEN", "DELETED", "RECENT", "SIZE"]).Select(item => Number(status, item)));
        return messages;
    }

    private static string Text(string subject) => $"Subject: {subject}\r\n\r\nThe body of {subject}.\r\n";

    private static long Number(string line, string item) => long.Parse(
        line.Split(' ', '(', ')').SkipWhile(word => word != item).ElementAt(1), CultureInfo.InvariantCulture);

    private static JsonElement Json(Node node, params string[] words) =>
        JsonElement.Parse(node.Admin([.. words, "--json"]));

    private static (long Messages, long Octets) Totals(JsonElement[] rows) =>
        (Sum(rows, "messages"), Sum(rows, "octets"));

    private static long Sum(JsonElement[] rows, string field) => rows.Sum(row => row.GetProperty(field).GetInt64());

    [GeneratedRegex(@"(?<=FLAGS \()[^)]*")]
    private static partial Regex Flags();

    [GeneratedRegex(@"(?<="")(round|bulk)[^""]*")]
    private static partial Regex Subject();

    private sealed record Message(string Folder, long UidValidity, long Uid, string Subject, string Flags, long Size);
}
