using System.Net;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>offlineimap, which keeps the Maildirs under "mail" in a folder like a mailbox.</summary>
internal sealed class Offlineimap(string folder, IPEndPoint imaps, string certificate, int user)
{
    public void Run()
    {
        ToolResult result = Try();
        Assert.True(
            result.ExitCode == 0 && !result.Output.Contains("ERROR", StringComparison.Ordinal), result.Output);
    }

    public ToolResult Try()
    {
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
            remoteport = {imaps.Port}
            remoteuser = {Node.User(user)}
            remotepass = {Node.Password(user)}
            ssl = yes
            starttls = no
            sslcacertfile = {certificate}
            """ + "\n");
        return Tool.TryInHome("offlineimap", folder, "-o", "-c", $"{folder}/rc");
    }
}
