using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Admin.Commands;

namespace MailCluster.Frontend.Commands.Sendmail;

/// <summary>Speaks SMTP on standard input and output (sendmail -bs), as Symfony Mailer and Alpine expect.</summary>
/// <param name="submit">Queues a message, given its sender, recipients and text.</param>
internal sealed partial class LocalSmtp(
    LocalInput input, TextWriter output, SendmailSettings settings, Action<string, List<string>, byte[]> submit)
{
    private readonly List<string> _recipients = [];
    private readonly LocalAddresses _addresses = new(settings);
    private string? _sender;

    public void Run()
    {
        Reply($"220 {settings.Domain} ESMTP MailCluster");
        while (input.ReadLine() is { } bytes)
        {
            var line = Encoding.UTF8.GetString(bytes);
            var verb = line.Split(' ')[0].ToUpperInvariant();
            if (verb == "QUIT")
            {
                Reply("221 2.0.0 Bye");
                return;
            }

            try
            {
                Reply(Answer(verb, line));
            }
            catch (CommandException failure)
            {
                var status = failure.Code == LocalMessage.InvalidExitCode ? "554 5.6.0" : "451 4.3.0";
                Reply($"{status} {failure.Message}");
            }
        }
    }

    [GeneratedRegex("""^(?:MAIL FROM|RCPT TO): ?(?:<(?<path>(?:"[^"]*"|[^>"])*)>|(?<path>[^ <]+))""",
        RegexOptions.IgnoreCase)]
    private static partial Regex Path();

    private string Answer(string verb, string line)
    {
        var path = Path().Match(line) is { Success: true } match ? match.Groups["path"].Value : null;
        switch (verb)
        {
            case "EHLO" or "HELO" or "RSET":
                Reset();
                return verb != "EHLO" ? $"250 {settings.Domain}"
                    : $"250-{settings.Domain}\r\n250-8BITMIME\r\n250-SMTPUTF8\r\n250 SIZE {settings.MaxMessageSize}";
            case "MAIL" when _sender is not null:
            case "RCPT" when _sender is null:
            case "DATA" when _recipients.Count == 0:
                return "503 5.5.1 Bad sequence of commands";
            case "MAIL" when path is null:
            case "RCPT" when string.IsNullOrWhiteSpace(path):
                return "501 5.5.4 An address is required";
            case "RCPT" when _recipients.Count >= LocalMessage.RecipientsMax:
                return "452 4.5.3 Too many recipients";
            case "MAIL":
                _sender = path;
                return "250 2.1.0 Ok";
            case "RCPT" when !_addresses.Resolve(path!).Exists(LocalAddresses.IsValid):
                return "554 5.6.0 The address is not valid";
            case "RCPT":
                _recipients.Add(path!);
                return "250 2.1.5 Ok";
            case "DATA":
                Receive();
                return "250 2.0.0 Queued";
            default:
                return verb == "NOOP" ? "250 2.0.0 Ok" : "502 5.5.1 Command not implemented";
        }
    }

    private void Receive()
    {
        try
        {
            Reply("354 End the message with a line that has only a dot");
            submit(_sender!, _recipients, input.ReadMessage(endsAtDot: true, isSmtp: true));
        }
        finally
        {
            Reset();
        }
    }

    private void Reset()
    {
        _sender = null;
        _recipients.Clear();
    }

    private void Reply(string text)
    {
        output.Write(text + "\r\n");
        output.Flush();
    }
}
