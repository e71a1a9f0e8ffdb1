using System.Text;

namespace MailCluster.Shared.Smtp;

/// <summary>
/// An SMTP reply with its enhanced status code (RFC 5321 §4.2, RFC 2034), encoded once. Fixed replies are constants, so
/// sending them allocates nothing.
/// </summary>
public sealed class SmtpReply
{
    /// <param name="code">The three-digit reply code (RFC 5321 §4.2.1).</param>
    /// <param name="enhanced">
    /// The enhanced status code, such as "5.5.1". It is null for the greeting, HELO, EHLO and 3yz replies
    /// (RFC 2034 §3).
    /// </param>
    /// <param name="lines">At least one text line; printable US-ASCII or UTF-8, without line ends.</param>
    public SmtpReply(int code, string? enhanced, params ReadOnlySpan<string> lines)
    {
        Code = code;
        Enhanced = enhanced;
        var text = new StringBuilder();
        for (var i = 0; i < lines.Length; i++)
        {
            text.Append(code).Append(i == lines.Length - 1 ? ' ' : '-');
            if (enhanced is not null)
            {
                text.Append(enhanced).Append(' ');
            }

            text.Append(lines[i]).Append("\r\n");
        }

        Wire = Encoding.UTF8.GetBytes(text.ToString());
    }

    public int Code { get; }

    public string? Enhanced { get; }

    /// <summary>The encoded lines, each with its CRLF.</summary>
    public ReadOnlyMemory<byte> Wire { get; }

    /// <summary>The first line, without its CRLF.</summary>
    public string FirstLine =>
        field ??= Encoding.UTF8.GetString(Wire.Span[..Wire.Span.IndexOf((byte)'\r')]);

    /// <summary>Whether the reply is 4yz or 5yz (RFC 5321 §4.2.1).</summary>
    public bool IsError => Code >= 400;

    public override string ToString() => Encoding.UTF8.GetString(Wire.Span);
}
