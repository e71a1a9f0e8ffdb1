using System.Text;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Tracing;

namespace MailCluster.Shared.Diagnosis.MessageTrace;

/// <summary>Normalizes a Message-ID to the form that the message trace stores, without the angle brackets.</summary>
internal static class MessageIdText
{
    private const string FieldName = "Message-ID:";

    /// <summary>Bounds the work for a field that is folded over many lines.</summary>
    private const int ValueOctetsMax = 2048;

    /// <summary>Accepts the id with or without angle brackets, or the whole header line.</summary>
    public static string FromInput(string text)
    {
        var value = text.AsSpan().Trim();
        return Normalize(
            value.StartsWith(FieldName, StringComparison.OrdinalIgnoreCase) ? value[FieldName.Length..] : value);
    }

    /// <summary>Returns the first Message-ID field of a message (RFC 5322 §3.6.4), or "" if it has none.</summary>
    /// <param name="message">The start of the message. Lines end in CRLF or LF.</param>
    public static string FromMessage(ReadOnlySpan<byte> message)
    {
        for (; HeaderSection.FieldLength(message) is > 0 and var length; message = message[length..])
        {
            if (Ascii.EqualsIgnoreCase(HeaderSection.NameOf(message), "Message-ID"u8))
            {
                var value = message[(message.IndexOf((byte)':') + 1)..length];
                return Normalize(Encoding.UTF8.GetString(value[..Math.Min(value.Length, ValueOctetsMax)]));
            }
        }

        return "";
    }

    /// <summary>
    /// Removes the brackets, the comments outside them, and folding. Truncates the id to fit a trace event.
    /// </summary>
    private static string Normalize(ReadOnlySpan<char> value)
    {
        value = value[(value.IndexOf('<') + 1)..];
        var id = (value.IndexOf('>') is >= 0 and var end ? value[..end] : value).Trim().ToString();
        id = id.AsSpan().ContainsAny(" \t\r\n") ? string.Concat(id.Split([' ', '\t', '\r', '\n'])) : id;
        return id[..Math.Min(id.Length, TraceEvent.TextLengthMax)];
    }
}
