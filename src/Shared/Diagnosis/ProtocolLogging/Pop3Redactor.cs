using System.Buffers;
using MailCluster.Shared.Pop3;

namespace MailCluster.Shared.Diagnosis.ProtocolLogging;

/// <summary>
/// Shows the verbs of POP3, message numbers and the replies. The name after USER is hidden, because people type their
/// password there by mistake.
/// </summary>
internal sealed class Pop3Redactor : LineRedactor
{
    private static readonly SearchValues<byte> Numbers = SearchValues.Create("0123456789 "u8);

    public override string Command(ReadOnlySpan<byte> line)
    {
        var arguments = line;
        var verb = Pop3CommandTable.Find(TranscriptText.TakeWord(ref arguments))?.Verb;
        var isNumeric = !arguments.ContainsAnyExcept(Numbers);
        return verb switch
        {
            null => UnknownCommand,
            "AUTH" => verb + SaslArguments(arguments),
            "LIST" or "UIDL" or "RETR" or "TOP" or "DELE" when isNumeric => TranscriptText.Escape(line),
            _ => verb + HiddenArguments(arguments),
        };
    }

    /// <summary>A line that begins with "+ " carries a SASL challenge (RFC 5034 §4).</summary>
    protected override string ReplyLine(ReadOnlySpan<byte> line) =>
        line.StartsWith("+ "u8) ? "+" + HiddenArguments(line[2..]) : TranscriptText.Escape(line);
}
