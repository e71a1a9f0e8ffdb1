using System.Globalization;
using MailCluster.Integration.Support;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>Observes the effects of the recorded script's calls as other mail servers and mail clients do.</summary>
internal static class MailProbe
{
    /// <summary>Returns the reply code for the recipient, who gets a message if it is 250.</summary>
    public static ToolResult Deliver(Node node, string address)
    {
        using Dialogue smtp = Dialogue.Smtp(node.Smtp);
        smtp.Ask("MAIL FROM:<sender@elsewhere.test>", "250");
        int code = int.Parse(smtp.Ask($"RCPT TO:<{address}>", "").AsSpan(0, 3), CultureInfo.InvariantCulture);
        if (code == 250)
        {
            smtp.Ask("DATA", "354");
            smtp.Ask("Subject: recorded\r\n\r\nText\r\n.", "250");
        }

        return new(code, "");
    }

    /// <summary>Returns curl's exit code, and the number of messages.</summary>
    public static ToolResult Count(Node node, string login)
    {
        ToolResult list = AskPop3(node, login, "LIST");
        int messages = list.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length;
        return list with { Output = $"messages: {messages}" };
    }

    public static ToolResult ListUniqueIds(Node node, string login) => AskPop3(node, login, "UIDL");

    /// <summary>Returns 0 and the untagged responses to the last command, or 1 and the command that failed.</summary>
    /// <param name="call">The login name, a space, and the commands with "; " between them.</param>
    public static ToolResult AskImap(Node node, string call)
    {
        string[] parts = call.Split(' ', 2);
        string[] commands = [$"LOGIN {parts[0]} {CallPlayer.Password}", .. parts[1].Split("; ")];
        using Dialogue imap = Dialogue.Connect(node.Endpoint("imaps"), tls: true);
        imap.Expect("* OK");
        List<string> responses = [];
        foreach (string command in commands)
        {
            responses.Clear();
            imap.SendLine($"tag {command}");
            string line = imap.ReadLine();
            while (!line.StartsWith("tag ", StringComparison.Ordinal))
            {
                responses.Add(line);
                line = imap.ReadLine();
            }

            string status = line.Split(' ')[1];
            if (status != "OK")
            {
                return new(1, $"{command.Split(' ')[0]}: {status}");
            }
        }

        return new(0, string.Join('\n', responses));
    }

    private static ToolResult AskPop3(Node node, string login, string command) => Tool.Try(
        "curl", null, "-sk", "-X", command, "-u", $"{login}:{CallPlayer.Password}", $"pop3s://{node.Pop3s}/");
}
