using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Integration.Mailboxes.ColdMail;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Maintenance.Sites;

/// <summary>Remembers the messages that got a 250, and every id under which a client has seen one.</summary>
internal sealed partial class AcknowledgedMail
{
    /// <summary>The notice of a confirmed loss has the id of the message that it stands for.</summary>
    private const string SubjectOfNotice = "This message is lost";

    private readonly List<Sent> _sent = [];
    private readonly Dictionary<string, string> _subjectOfId = [];

    public int Count => _sent.Count;

    public void Deliver(Node node, int user, string name, bool isLarge = false)
    {
        string text = isLarge ? PackedMail.Large(name) : PackedMail.Small(name);
        node.Deliver(user, text);
        _sent.Add(new(user, name, text));
    }

    /// <summary>Returns the names of the messages that POP3 does not give byte for byte, in the order sent.</summary>
    public string[] FindLost(Node node)
    {
        string[] texts = [.. Users().SelectMany(user => ReadByPop3(node, user)).Select(message => message.Text)];
        return
        [
            .. _sent.Where(sent => !texts.Any(text => text.EndsWith(sent.Text, StringComparison.Ordinal)))
                .Select(sent => sent.Name),
        ];
    }

    /// <summary>Reads all mail by POP3 and IMAP. It fails if an id was seen before for another message (I4).</summary>
    public void CheckIds(Node node)
    {
        foreach (int user in Users())
        {
            foreach (StoredMessage message in ReadByPop3(node, user))
            {
                Remember($"POP3 {user} {message.Uidl}", message.Text);
            }

            using ImapDialogue imap = new(node.Endpoint("imaps"), user);
            string validity = Validity().Match(string.Concat(imap.Ask("EXAMINE INBOX"))).Groups[1].Value;
            Assert.NotEmpty(validity);
            string fetched = string.Join('\n', imap.Ask("FETCH 1:* (UID BODY.PEEK[HEADER.FIELDS (SUBJECT)])"));
            foreach (string response in fetched.Split(" FETCH (").Skip(1))
            {
                Remember($"IMAP {user} {validity} {Uid().Match(response).Groups[1].Value}", response);
            }
        }
    }

    /// <summary>Leaves out the messages for which the node answers with an error.</summary>
    private static List<StoredMessage> ReadByPop3(Node node, int user)
    {
        using Dialogue pop3 = Dialogue.Pop3(node.Pop3, Node.User(user), Node.Password(user));
        pop3.Ask("UIDL", "+OK");
        string listing = Encoding.ASCII.GetString(pop3.ReadMultiline());
        List<StoredMessage> messages = [];
        foreach (string line in listing.Split("\r\n", StringSplitOptions.RemoveEmptyEntries))
        {
            string[] fields = line.Split(' ');
            if (pop3.Ask($"RETR {fields[0]}").StartsWith('+'))
            {
                messages.Add(new(fields[1], pop3.ReadMultiline()));
            }
        }

        pop3.Ask("QUIT", "+OK");
        return messages;
    }

    [GeneratedRegex(@"\[UIDVALIDITY (\d+)\]")]
    private static partial Regex Validity();

    [GeneratedRegex(@"UID (\d+)")]
    private static partial Regex Uid();

    [GeneratedRegex(@"^Subject: ([^\r\n]*)", RegexOptions.Multiline)]
    private static partial Regex Subject();

    private IEnumerable<int> Users() => _sent.Select(sent => sent.User).Distinct();

    private void Remember(string id, string text)
    {
        string subject = Subject().Match(text).Groups[1].Value;
        Assert.NotEmpty(subject);
        if (subject == SubjectOfNotice)
        {
            return;
        }

        _subjectOfId.TryAdd(id, subject);
        Assert.True(_subjectOfId[id] == subject, $"{id} was \"{_subjectOfId[id]}\", and is now \"{subject}\".");
    }

    private sealed record Sent(int User, string Name, string Text);
}
