using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Shared.Smtp;

namespace MailCluster.Remote.Milter;

/// <summary>The SMTP replies that a client gets when a milter rejects or defers its message.</summary>
internal static partial class MilterReplies
{
    /// <summary>The limit for the text of a line. A reply line has at most 512 bytes (RFC 5321 §4.5.3.1.5).</summary>
    private const int LineCharactersMax = 480;

    private const int LinesMax = 32;

    public static readonly MilterVerdict Refused =
        new MilterVerdict.Refuse(new SmtpReply(550, "5.7.1", "Message refused by a filter"));

    public static readonly MilterVerdict Deferred =
        new MilterVerdict.Refuse(new SmtpReply(451, "4.7.1", "Message deferred by a filter, try again later"));

    /// <summary>The milter's replacement body exceeds the size limit.</summary>
    public static readonly MilterVerdict TooBig =
        new MilterVerdict.Refuse(new SmtpReply(552, "5.3.4", "Message is too big to be changed by a filter"));

    /// <summary>
    /// Parses a milter's custom reply, such as "550 5.7.1 text", which may have several lines. Returns null unless it
    /// is a 4xx or 5xx reply.
    /// </summary>
    public static SmtpReply? Parse(ReadOnlySpan<byte> content)
    {
        var lines = Encoding.UTF8.GetString(content.TrimEnd("\0\r\n"u8)).Split('\n');
        if (lines.Length > LinesMax || Line().Match(lines[0]) is not { Success: true } first)
        {
            return null;
        }

        // Sendmail treats the text as a format string, so milters double the percent sign.
        var texts = lines
            .Select(line => Line().Match(line) is { Success: true } match ? match.Groups["text"].Value : line)
            .Select(text => text.Replace("%%", "%", StringComparison.Ordinal))
            .Select(text => new string([.. text.Where(letter => !char.IsControl(letter)).Take(LineCharactersMax)]));
        var code = int.Parse(first.Groups["code"].Value, CultureInfo.InvariantCulture);
        var enhanced = first.Groups["enhanced"] is { Success: true } group ? group.Value : null;

        // 421 means that the connection is closing (RFC 5321 §3.8). Ours stays open, so send 451.
        return new SmtpReply(code == 421 ? 451 : code, enhanced, [.. texts]);
    }

    [GeneratedRegex(
        @"^(?<code>(?<class>[45])[0-5][0-9])(?:[ -](?:(?<enhanced>\k<class>\.[0-9]{1,3}\.[0-9]{1,3})(?: |\r?$))?(?<text>.*))?$",
        RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture)]
    private static partial Regex Line();
}
