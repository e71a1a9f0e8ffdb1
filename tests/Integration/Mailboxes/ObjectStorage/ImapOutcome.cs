using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ObjectStorage;

/// <summary>The responses to an IMAP command that may fail.</summary>
/// <param name="Status">The tagged line.</param>
internal sealed record ImapOutcome(List<string> Lines, string Status)
{
    public string Text => string.Join("\r\n", Lines);

    public static ImapOutcome Of(ImapDialogue imap, string command)
    {
        string tag = imap.Send(command) + " ";
        List<string> lines = [];
        string line = imap.ReadLine();
        while (!line.StartsWith(tag, StringComparison.Ordinal))
        {
            lines.Add(line);
            line = imap.ReadLine();
        }

        return new(lines, line);
    }

    /// <summary>Sends a command that must end with a temporary error.</summary>
    public static ImapOutcome Unavailable(ImapDialogue imap, string command)
    {
        ImapOutcome outcome = Of(imap, command);
        Assert.True(
            outcome.Status.Contains(" NO [UNAVAILABLE]", StringComparison.Ordinal), $"{command}: {outcome.Status}");
        return outcome;
    }
}
