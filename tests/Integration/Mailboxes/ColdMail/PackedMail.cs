using System.Text;
using MailCluster.Integration.Mailboxes.ObjectStorage;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>Messages for the tests of packs. Each character stands for one byte.</summary>
internal static class PackedMail
{
    public static string Small(string name) =>
        $"From: ann@elsewhere.test\r\nSubject: {name}\r\nMessage-ID: <{name}@elsewhere.test>\r\n"
        + $"Date: Sat, 26 Dec 2026 10:00:00 +0000\r\n\r\nThe text of {name}.\r\n";

    /// <summary>Its rest is an object of its own.</summary>
    public static string Large(string name) => Bucket.Message(name, 100_000);

    /// <summary>Its header is downgraded for clients without UTF-8, which makes the message much longer.</summary>
    public static string WithUtf8Header(string name, int octets = 9)
    {
        string comment = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(new string('ü', 300)));
        return $"Comments: {comment}\r\n{Bucket.Message(name, octets)}";
    }

    public static void Append(ImapDialogue imap, string message)
    {
        imap.Append("INBOX", Encoding.Latin1.GetBytes(message));
    }

    /// <summary>Checks by POP3 that the user has exactly these messages, after the server's own fields.</summary>
    public static void AssertHas(Node node, int user, params string[] mail)
    {
        List<StoredMessage> found = node.Mailbox(user);
        Assert.Equal(mail.Length, found.Count);
        Assert.All(found.Zip(mail), pair => Assert.EndsWith(pair.Second, pair.First.Text, StringComparison.Ordinal));
    }
}
