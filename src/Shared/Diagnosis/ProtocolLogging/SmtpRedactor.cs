using System.Buffers;
using System.Text;
using MailCluster.Shared.Smtp;

namespace MailCluster.Shared.Diagnosis.ProtocolLogging;

/// <summary>Shows the verbs of SMTP, the client's name, the envelope and the replies.</summary>
internal sealed class SmtpRedactor : LineRedactor
{
    private static readonly SearchValues<byte> ChunkArguments = SearchValues.Create("0123456789 LASTlast"u8);

    /// <summary>
    /// True from an unknown command until a dot or RSET. A client that ignores the refusal of DATA sends its header,
    /// and then lines such as "Mail from: my lawyer".
    /// </summary>
    private bool _isOutOfStep;

    public override string Command(ReadOnlySpan<byte> line)
    {
        var arguments = line.TrimEnd(" \t"u8);
        var verb = SmtpCommandTable.NameOf(TranscriptText.TakeWord(ref arguments));
        var isEndOfText = verb == "RSET" || line.SequenceEqual("."u8);
        _isOutOfStep = !isEndOfText && (_isOutOfStep || verb == SmtpCommandTable.UnknownName);
        return verb switch
        {
            SmtpCommandTable.UnknownName => UnknownCommand,
            "AUTH" => verb + SaslArguments(arguments),
            _ when !_isOutOfStep && IsHarmless(verb, arguments) => TranscriptText.Escape(line),
            _ => verb + HiddenArguments(arguments),
        };
    }

    /// <summary>A 334 reply carries a SASL challenge, with which a password could be guessed offline.</summary>
    protected override string ReplyLine(ReadOnlySpan<byte> line) =>
        line.StartsWith("334 "u8) ? "334" + HiddenArguments(line[4..]) : TranscriptText.Escape(line);

    private static bool IsHarmless(string verb, ReadOnlySpan<byte> arguments) => verb switch
    {
        "EHLO" or "HELO" => !arguments.Contains((byte)' '),
        "MAIL" => StartsWith(arguments, "FROM:"u8),
        "RCPT" => StartsWith(arguments, "TO:"u8),
        "BDAT" => !arguments.ContainsAnyExcept(ChunkArguments),
        _ => false,
    };

    private static bool StartsWith(ReadOnlySpan<byte> text, ReadOnlySpan<byte> prefix) =>
        text.Length >= prefix.Length && Ascii.EqualsIgnoreCase(text[..prefix.Length], prefix);
}
