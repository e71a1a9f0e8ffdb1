using System.Net;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>Runs offlineimap, which syncs a mailbox with the Maildirs in the subdirectory "mail".</summary>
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
        // Avoid STARTTLS: the reader in imaplib2 3.05 may exit before the reply arrives, and then it hangs.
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
