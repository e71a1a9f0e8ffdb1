using System.Net;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>getmail, which fetches the messages of INBOX that it has not fetched before.</summary>
internal sealed class Getmail(string folder, IPEndPoint imaps, int user)
{
    /// <summary>getmail 6.18 hangs if the program that takes a message ends before getmail waits for it.</summary>
    public const string AwaitGetmail = "while grep -q '^State:.[RD]' /proc/$PPID/status; do :; done";

    /// <summary>The file that each message is appended to.</summary>
    public string Fetched => Path.Combine(folder, "fetched");

    /// <param name="moveTo">The folder that fetched messages are moved to, or null to leave them.</param>
    public void Run(string? moveTo = null)
    {
        ToolResult result = Try(moveTo);
        Assert.True(result.ExitCode == 0, result.Output);
    }

    public ToolResult Try(string? moveTo = null)
    {
        // After a broken connection getmail forgets what it has fetched, and only the \Deleted flag shows it.
        File.WriteAllText(Path.Combine(folder, "rc"), $"""
            [retriever]
            type = SimpleIMAPSSLRetriever
            server = {imaps.Address}
            port = {imaps.Port}
            username = {Node.User(user)}
            password = {Node.Password(user)}
            mailboxes = ("INBOX",)
            imap_search = UNDELETED
            {(moveTo is null ? "" : $"move_on_delete = {moveTo}")}
            [destination]
            type = MDA_external
            path = /bin/sh
            arguments = ("-c", "cat >> {Fetched}; {AwaitGetmail}")
            allow_root_commands = true
            [options]
            read_all = false
            delete = {moveTo is not null}
            delivered_to = false
            received = false
            """ + "\n");
        return Tool.TryInHome("getmail", folder, "--getmaildir", folder, "--rcfile", "rc");
    }
}
