using System.Net;
using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Imap;

namespace MailCluster.Integration.Failover;

/// <summary>One user's environment: a mailbox, a directory for files, and a balancer to connect to.</summary>
/// <param name="nodes">The nodes, in the order in which the balancer tries them.</param>
internal sealed class Desk(Node[] nodes, string certificate, int user) : IDisposable
{
    public Workplace Workplace { get; } = new();

    public Balancer Balancer { get; } = new(nodes.Select(node => node.Endpoint("imaps")));

    public string Folder => Workplace.Folder;

    public IPEndPoint Imaps => Balancer.Endpoint;

    public string Certificate => certificate;

    public int User => user;

    /// <summary>Sends the user the messages from 1 to this number.</summary>
    public void Deliver(int last = NumberedMail.Count)
    {
        using Dialogue smtp = Dialogue.Smtp(nodes[0].Smtp);
        for (int number = 1; number <= last; number++)
        {
            Node.Deliver(smtp, user, NumberedMail.Message(number).ReplaceLineEndings("\r\n"));
        }
    }

    /// <summary>Reads the messages in a folder through a different node than the user's client uses.</summary>
    public string[] Stored(string name)
    {
        using ImapClient client = ImapNode.Open(nodes[^1].Endpoint("imaps"), user);
        IMailFolder folder = client.GetFolder(name);
        return [.. MailKitMessages.Summaries(folder).Select(one => MailKitMessages.Read(folder, one.UniqueId.Id, ""))];
    }

    /// <summary>The texts of the files in some of the user's directories.</summary>
    public IEnumerable<string> Files(params string[] directories) =>
        directories.SelectMany(name => Directory.GetFiles(Workplace.File(name))).Select(File.ReadAllText);

    public void Dispose()
    {
        Balancer.Dispose();
        Workplace.Dispose();
    }
}
