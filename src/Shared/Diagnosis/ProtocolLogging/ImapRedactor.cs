using System.Text;
using MailCluster.Shared.Imap;

namespace MailCluster.Shared.Diagnosis.ProtocolLogging;

/// <summary>Shows IMAP commands and responses, except credentials, literals, search terms and annotations.</summary>
internal sealed class ImapRedactor : LineRedactor
{
    private string _verb = ImapCommandTable.UnknownName;

    /// <summary>
    /// True after an unknown command or a failed APPEND, until a command succeeds. The client may be sending message
    /// text then, and "Please delete this" is a valid command. Tags are hidden too, also in replies.
    /// </summary>
    private bool _isOutOfStep;

    /// <summary>The tag of the last APPEND, or null if there was none.</summary>
    private string? _appendTag;

    /// <summary>False if the last line's tag is probably the first word of a line of text.</summary>
    private bool _isTagPlausible = true;

    public override string Command(ReadOnlySpan<byte> line)
    {
        if (line.IsEmpty || Ascii.EqualsIgnoreCase(line, "DONE"u8))
        {
            return TranscriptText.Escape(line);
        }

        _verb = ImapCommandTable.NameOf(line, out var arguments);
        _ = ImapCommandText.TryReadTag(line, out var tag, out _);
        _isTagPlausible = IsPlausible(tag);
        _isOutOfStep |= _verb == ImapCommandTable.UnknownName || !_isTagPlausible;
        if (_verb == "APPEND" && _isTagPlausible)
        {
            _appendTag = tag;
        }

        if (_verb == ImapCommandTable.UnknownName)
        {
            return UnknownCommand;
        }

        if (_isOutOfStep)
        {
            return $"{TranscriptText.Hidden} {_verb}{HiddenArguments(arguments)}";
        }

        var start = TranscriptText.Escape(line[..^arguments.Length].TrimEnd((byte)' '));
        return _verb switch
        {
            "LOGIN" or "SETMETADATA" => start + HiddenArguments(arguments),
            "AUTHENTICATE" => start + SaslArguments(arguments),
            "ID" => start + ClientName(arguments),
            "SEARCH" or "SORT" or "THREAD" => start + SearchKeys.Redact(arguments),
            _ => TranscriptText.Escape(line),
        };
    }

    public override string Malformed()
    {
        _isOutOfStep = true;
        return base.Malformed();
    }

    protected override string ReplyLine(ReadOnlySpan<byte> line)
    {
        var rest = line;
        var tag = TranscriptText.TakeWord(ref rest);
        if (tag.SequenceEqual("+"u8))
        {
            // Any other continuation request may carry a SASL challenge.
            return _verb is "IDLE" or "APPEND" ? TranscriptText.Escape(line) : "+" + HiddenArguments(rest);
        }

        if (tag.SequenceEqual("*"u8))
        {
            return rest.StartsWith("METADATA "u8) ? $"* METADATA {TranscriptText.Hidden}" : TranscriptText.Escape(line);
        }

        var shownTag = _isOutOfStep ? TranscriptText.Hidden : TranscriptText.Escape(tag);
        var hasFailed = !rest.StartsWith("OK "u8);
        _isOutOfStep = hasFailed ? _isOutOfStep || _verb == "APPEND" : !_isTagPlausible;
        return $"{shownTag} {TranscriptText.Escape(rest)}";
    }

    /// <summary>A response with a literal is shown up to that literal (RFC 9051 §4.3).</summary>
    protected override ReadOnlySpan<byte> TakeReplyLine(ref ReadOnlySpan<byte> reply)
    {
        var first = base.TakeReplyLine(ref reply);
        var line = first;
        while (ImapCommandText.TryFindLiteral(line, out var size, out _))
        {
            reply = size >= 0 && size < reply.Length ? reply[(int)size..] : [];
            line = base.TakeReplyLine(ref reply);
        }

        return first;
    }

    /// <summary>Shows the fields of ID that name the client (RFC 2971 §3.3). Others may carry a token.</summary>
    private static string ClientName(ReadOnlySpan<byte> text)
    {
        var arguments = new ImapArguments(text.TrimStart((byte)'('));
        var shown = new StringBuilder();
        while (arguments.TryTakeText(out var field) && arguments.TryTakeSpace() && arguments.TryTakeText(out var value))
        {
            if (field.ToLowerInvariant() is "name" or "version" or "os" or "os-version" or "vendor")
            {
                shown.Append(' ').Append(field).Append("=\"").Append(value).Append('"');
            }

            _ = arguments.TryTakeSpace();
        }

        return TranscriptText.Escape(Encoding.UTF8.GetBytes(shown.ToString())) + HiddenArguments(text);
    }

    /// <summary>
    /// An APPEND whose literal was counted too short can succeed, and the rest of the message is then read as commands.
    /// A real tag has a digit, unless the client uses tags of letters, which all have one length.
    /// </summary>
    private bool IsPlausible(string tag) => _appendTag is null || tag.Any(char.IsAsciiDigit)
        || (tag.Length == _appendTag.Length && !_appendTag.Any(char.IsAsciiDigit));
}
