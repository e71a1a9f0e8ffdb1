using System.Text;
using MailCluster.Shared.Text;

namespace MailCluster.Shared.Mailboxes;

/// <summary>
/// The header fields of one local copy: Delivered-To names the mailbox (RFC 9228 §4), and X-Original-To the envelope
/// recipient, as in Postfix (invariant I14).
/// </summary>
internal static class DeliveryFields
{
    /// <summary>This many bytes of a message decide the position. It is the longest line, and one more byte.</summary>
    public const int DecidingOctets = 1001;

    public static string Of(string mailbox, string recipient) =>
        $"Delivered-To: {DomainName.FoldAddress(mailbox)}\r\nX-Original-To: {recipient}\r\n";

    /// <summary>Returns where the fields go. Our Return-Path stays the first field (RFC 5321 §4.4).</summary>
    public static int PositionIn(ReadOnlySpan<byte> beginning)
    {
        beginning = beginning[..Math.Min(beginning.Length, DecidingOctets)];
        var end = beginning.StartsWith("Return-Path:"u8) ? beginning.IndexOf((byte)'\n') + 1 : 0;
        return end < beginning.Length && beginning[end] is (byte)' ' or (byte)'\t' ? 0 : end;
    }

    /// <summary>Returns the sizes and traits that the message has with these fields.</summary>
    public static MailboxCommand.Deliver AddTo(MailboxCommand.Deliver message, string fields)
    {
        var added = (uint)Encoding.UTF8.GetByteCount(fields);
        return message with
        {
            Octets = checked(message.Octets + added),
            WireOctets = checked(message.WireOctets + added),
            Traits = added == fields.Length ? message.Traits : message.Traits | MessageTraits.Utf8Header,
            Fields = null,
        };
    }
}
