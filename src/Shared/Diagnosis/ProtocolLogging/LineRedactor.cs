using System.Text;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Diagnosis.ProtocolLogging;

/// <summary>
/// Decides what the protocol log shows of one session's lines. It shows only what it knows to be harmless, because a
/// confused client sends passwords and message text in place of commands.
/// </summary>
internal abstract class LineRedactor
{
    protected const string UnknownCommand = "<unknown command>";

    /// <summary>Of a longer reply, only the first lines and the last one are shown.</summary>
    private const int ReplyLinesMax = 30;

    /// <summary>Returns the text for the first line of a command. Its further lines are never shown.</summary>
    public abstract string Command(ReadOnlySpan<byte> line);

    /// <summary>Returns the text for a line that is too long or has a wrong line end.</summary>
    public virtual string Malformed() => "<malformed line>";

    /// <summary>Returns the texts for a reply that consists of whole lines.</summary>
    public List<string> Reply(ReadOnlySpan<byte> reply)
    {
        List<string> lines = [];
        var skipped = 0;
        while (!reply.IsEmpty)
        {
            var line = TakeReplyLine(ref reply);
            if (lines.Count >= ReplyLinesMax && !reply.IsEmpty)
            {
                skipped++;
                continue;
            }

            if (skipped > 0)
            {
                lines.Add(FormattableString.Invariant($"<{skipped} more lines>"));
            }

            lines.Add(ReplyLine(line));
        }

        return lines;
    }

    /// <summary>Shows the mechanism if it is a known one, and hides the initial response.</summary>
    protected static string SaslArguments(ReadOnlySpan<byte> arguments)
    {
        var rest = arguments;
        var mechanism = Encoding.ASCII.GetString(TranscriptText.TakeWord(ref rest)).ToUpperInvariant();
        return SaslMechanisms.Names.Contains(mechanism)
            ? $" {mechanism}{HiddenArguments(rest)}"
            : HiddenArguments(arguments);
    }

    protected static string HiddenArguments(ReadOnlySpan<byte> arguments) =>
        arguments.IsEmpty ? "" : $" {TranscriptText.Hidden}";

    protected abstract string ReplyLine(ReadOnlySpan<byte> line);

    /// <summary>Splits off one line, and returns it without its line end.</summary>
    protected virtual ReadOnlySpan<byte> TakeReplyLine(ref ReadOnlySpan<byte> reply)
    {
        var end = reply.IndexOf("\r\n"u8);
        var line = end < 0 ? reply : reply[..end];
        reply = end < 0 ? [] : reply[(end + 2)..];
        return line;
    }
}
