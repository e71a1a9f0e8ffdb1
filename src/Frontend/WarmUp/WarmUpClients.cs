using System.Text;

namespace MailCluster.Frontend.WarmUp;

/// <summary>
/// The clients of the warm-up. In each round a user submits a message, which is signed and sent to the remote server.
/// The signed message is then delivered to another user, who reads it by IMAP and deletes it by POP3.
/// </summary>
internal sealed class WarmUpClients(ScratchNode node, ScratchRemoteServer remote)
{
    private const string RemoteRecipient = $"someone@{ScratchNode.RemoteDomain}";
    private const string Greeting = "EHLO client.warm-up.test";

    public async Task PlayRoundAsync(int round, CancellationToken cancellationToken)
    {
        var sender = ScratchNode.AddressOf((round + 1) % ScratchNode.Users);
        var recipient = ScratchNode.AddressOf(round % ScratchNode.Users);
        await SubmitAsync(sender, WarmUpMessages.Make(round, sender, RemoteRecipient), cancellationToken);
        var signed = await remote.ReceiveAsync(cancellationToken);
        await DeliverAsync(sender, recipient, signed, cancellationToken);
        await SyncAsync(recipient, cancellationToken);
        await PollAsync(recipient, cancellationToken);
    }

    private static async Task SendMailAsync(ScriptedConnection server, string sender, string recipient, string message)
    {
        await server.SmtpAsync($"MAIL FROM:<{sender}> SIZE={message.Length}", "250");
        await server.SmtpAsync($"RCPT TO:<{recipient}>", "250");
        await server.SmtpAsync("DATA", "354");
        await server.SmtpAsync(message + ".", "250");
        await server.SmtpAsync("QUIT", "221");
    }

    private static async Task GreetAsync(ScriptedConnection server)
    {
        await server.ReadLineAsync();
        await server.SmtpAsync(Greeting, "250");
        await server.SmtpAsync("STARTTLS", "220");
        await server.StartTlsAsync();
        await server.SmtpAsync(Greeting, "250");
    }

    private async Task SubmitAsync(string user, string message, CancellationToken cancellationToken)
    {
        await using var server = await ScriptedConnection.OpenAsync(node.EndpointOf("submission"), cancellationToken);
        await GreetAsync(server);
        var login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{user}\0{node.Password}"));
        await server.SmtpAsync($"AUTH PLAIN {login}", "235");
        await SendMailAsync(server, user, RemoteRecipient, message);
    }

    private async Task DeliverAsync(string sender, string user, string message, CancellationToken cancellationToken)
    {
        await using var server = await ScriptedConnection.OpenAsync(node.EndpointOf("gateway"), cancellationToken);
        await GreetAsync(server);
        await SendMailAsync(server, sender, user, message);
    }

    private async Task SyncAsync(string user, CancellationToken cancellationToken)
    {
        await using var server = await ScriptedConnection.OpenAsync(node.EndpointOf("imap"), cancellationToken);
        await server.StartTlsAsync();
        await server.ImapAsync("CAPABILITY");
        await server.ImapAsync($"LOGIN {user} \"{node.Password}\"");
        await server.ImapAsync("LIST \"\" *");
        await server.ImapAsync("STATUS Sent (MESSAGES UNSEEN UIDNEXT)");
        await server.ImapAsync("SELECT INBOX");
        await server.ImapAsync("UID FETCH 1:* (FLAGS)");
        await server.ImapAsync("UID FETCH * (RFC822.SIZE ENVELOPE BODYSTRUCTURE)");
        await server.ImapAsync("UID FETCH * (BODY.PEEK[])");
        await server.ImapAsync(@"UID STORE * +FLAGS.SILENT (\Seen)");
        await server.SendAsync("a IDLE");
        await server.ReadUntilAsync("+ ");
        await server.SendAsync("DONE");
        await server.ReadUntilAsync("a ");
        await server.ImapAsync("LOGOUT");
    }

    private async Task PollAsync(string user, CancellationToken cancellationToken)
    {
        await using var server = await ScriptedConnection.OpenAsync(node.EndpointOf("pop3"), cancellationToken);
        await server.StartTlsAsync();
        await server.ReadLineAsync();
        await server.Pop3Async($"USER {user}");
        await server.Pop3Async($"PASS {node.Password}");
        await server.Pop3Async("UIDL", isMultiline: true);
        await server.Pop3Async("RETR 1", isMultiline: true);
        await server.Pop3Async("DELE 1");
        await server.Pop3Async("QUIT");
    }
}
