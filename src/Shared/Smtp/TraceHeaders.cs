using System.Buffers;
using System.Globalization;
using System.Text;

namespace MailCluster.Shared.Smtp;

/// <summary>The data for a Received field that is not part of the envelope.</summary>
/// <param name="HostName">The host name of the node that received the message.</param>
/// <param name="RemoteAddress">The client's IP address, as in <see cref="SmtpConnection.RemoteAddress"/>.</param>
/// <param name="QueueId">The queue id, which must consist of atom characters.</param>
/// <param name="Tls">The TLS parameters; null if the connection is unencrypted.</param>
public readonly record struct TraceFacts(
    string HostName, string RemoteAddress, string QueueId, SmtpTls? Tls, DateTimeOffset Now)
{
    /// <summary>Leaves out the client's address, and its EHLO name, which often contains an address too.</summary>
    internal bool HidesClient { get; init; }
}

/// <summary>
/// Writes the fields that are prepended to a message: Return-Path and Received (RFC 5321 §4.4), and a missing Date or
/// Message-ID for submitted mail (RFC 6409 §8.2, §8.3). Lines are folded at 78 characters where possible
/// (RFC 5322 §2.1.1). The addresses of an SMTPUTF8 message are written in UTF-8 (RFC 6532).
/// </summary>
public static class TraceHeaders
{
    private const int LineCharactersMax = 78;

    /// <summary>Writes the Return-Path field and then the Received field.</summary>
    public static void Write(IBufferWriter<byte> output, SmtpTransaction transaction, in TraceFacts facts)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        var text = new StringBuilder(capacity: 4 * LineCharactersMax);
        text.Append("Return-Path: <").Append(AddressOf(transaction.From)).Append(">\r\n");

        var folded = new Folded(text, "Received:");

        // The "from" clause is mandatory (RFC 5321 §4.4), so a hidden client gets a reserved name (RFC 2606 §2).
        folded.Add(facts.HidesClient ? "from hidden.invalid" : $"from {transaction.Helo}");
        folded.Add(facts.HidesClient ? "(authenticated client)" : $"({Literal(facts.RemoteAddress)})");
        folded.Add($"by {facts.HostName}");
        folded.Add("(MailCluster)");
        folded.Add($"with {transaction.Protocol}");
        if (facts.Tls is { } tls)
        {
            folded.Add($"({tls.Protocol} {tls.CipherSuite})");
        }

        folded.Add($"id {facts.QueueId}");

        // With several recipients, the "for" clause would disclose one of them to the others (RFC 5321 §7.6).
        if (transaction.Recipients is [var only])
        {
            folded.Add($"for <{AddressOf(only.Path)}>");
        }

        folded.End(";");
        folded.Add(DateText(facts.Now));
        text.Append("\r\n");
        Write(output, text);
    }

    /// <summary>Writes a Date field (RFC 5322 §3.6.1) for a submitted message that has none.</summary>
    public static void WriteDate(IBufferWriter<byte> output, DateTimeOffset now) =>
        Write(output, new StringBuilder("Date: ").Append(DateText(now)).Append("\r\n"));

    /// <summary>Writes a Message-ID field (RFC 5322 §3.6.4) for a submitted message that has none.</summary>
    /// <param name="uniquePart">Atom characters only; unique among the messages of this host.</param>
    public static void WriteMessageId(IBufferWriter<byte> output, string uniquePart, string hostName) =>
        Write(output, new StringBuilder($"Message-ID: <{uniquePart}@{hostName}>\r\n"));

    /// <summary>
    /// Formats an address in SMTP syntax. The local part is quoted unless it is a Dot-string (RFC 5321 §4.1.2).
    /// </summary>
    public static string AddressOf(SmtpPath path)
    {
        ArgumentNullException.ThrowIfNull(path);
        return SmtpAddress.Write(path);
    }

    /// <summary>address-literal (RFC 5321 §4.1.3).</summary>
    internal static string Literal(string address) =>
        address.Contains(':', StringComparison.Ordinal) ? $"[IPv6:{address}]" : $"[{address}]";

    /// <summary>date-time (RFC 5322 §3.3).</summary>
    internal static string DateText(DateTimeOffset now) => string.Create(
        CultureInfo.InvariantCulture,
        $"{now:ddd, d MMM yyyy HH:mm:ss} {(now.Offset < TimeSpan.Zero ? '-' : '+')}{now.Offset:hhmm}");

    private static void Write(IBufferWriter<byte> output, StringBuilder text)
    {
        ArgumentNullException.ThrowIfNull(output);
        Encoding.UTF8.GetBytes(text.ToString(), output);
    }

    /// <summary>Writes a header field, and folds the line before any words that would not fit.</summary>
    private ref struct Folded
    {
        private readonly StringBuilder _text;
        private int _column;

        public Folded(StringBuilder text, string name)
        {
            _text = text.Append(name);
            _column = name.Length;
        }

        public void Add(string words)
        {
            // Reserve one more column for the semicolon that may follow.
            if (_column + 1 + words.Length + 1 > LineCharactersMax)
            {
                _text.Append("\r\n\t");
                _column = 1;
            }
            else
            {
                _text.Append(' ');
                _column++;
            }

            _text.Append(words);
            _column += words.Length;
        }

        public void End(string mark)
        {
            _text.Append(mark);
            _column += mark.Length;
        }
    }
}
