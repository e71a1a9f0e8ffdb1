using System.Globalization;
using System.Text;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Smtp.Client;

/// <summary>A whole reply in the buffer it came in: most are asked for their code only, so none is copied.</summary>
/// <param name="octets">All lines, each with its end.</param>
public readonly ref struct ReplyView(int code, ReadOnlySpan<byte> octets)
{
    /// <summary>Their texts are the same every time, so that saying them allocates nothing.</summary>
    private static readonly string[] CommonStatuses = ["2.0.0", "2.1.0", "2.1.5", "2.6.0", "4.0.0", "5.0.0"];

    /// <summary>200 to 599.</summary>
    public int Code { get; } = code;

    public ReadOnlySpan<byte> Octets { get; } = octets;

    /// <summary>2yz.</summary>
    public bool IsPositive => Code < 300;

    /// <summary>3yz: the host waits for what belongs to the command.</summary>
    public bool IsIntermediate => Code is >= 300 and < 400;

    /// <summary>The text of the line at the beginning of the rest, without its code; false: there is none.</summary>
    public static bool TryNextLine(ref ReadOnlySpan<byte> rest, out ReadOnlySpan<byte> text)
    {
        var end = rest.IndexOf((byte)'\n');
        if (end < 0)
        {
            text = default;
            return false;
        }

        var line = rest[..end].TrimEnd((byte)'\r');
        text = line.Length > 4 ? line[4..] : default;
        rest = rest[(end + 1)..];
        return true;
    }

    /// <summary>A copy that outlives the buffer.</summary>
    public HostReply Keep()
    {
        var rest = Octets;
        string? status = null;
        string? single = null;
        StringBuilder? several = null;
        while (TryNextLine(ref rest, out var text))
        {
            if (TryStatus(text, out var found, out var length))
            {
                status ??= found;
                text = text[length..];
            }

            text = text.Trim((byte)' ');
            if (single is null)
            {
                single = TextOf(text);
            }
            else if (!text.IsEmpty && (several?.Length ?? single.Length) < HostReply.TextCharactersMax)
            {
                several ??= new StringBuilder(single);
                several.Append(several.Length > 0 ? " " : "").Append(TextOf(text));
            }
        }

        var joined = Cut(several?.ToString() ?? single ?? "", HostReply.TextCharactersMax);
        return new HostReply(Code, status ?? StatusOf(Code), joined) { Verbatim = Transcribe(Octets) };
    }

    /// <summary>Joins the lines that a server sent into one printable line of bounded length.</summary>
    internal static string Transcribe(ReadOnlySpan<byte> lines)
    {
        var text = "";
        foreach (var range in lines.Split((byte)'\n'))
        {
            var line = lines[range].TrimEnd("\r "u8);
            if (!line.IsEmpty && text.Length < HostReply.VerbatimCharactersMax)
            {
                text = text.Length == 0 ? TextOf(line) : $"{text} {TextOf(line)}";
            }
        }

        return Cut(text, HostReply.VerbatimCharactersMax);
    }

    /// <summary>For a host that gives no status: its class is known, nothing else (RFC 3463 §3.1).</summary>
    private static string StatusOf(int code) => code switch
    {
        < 400 => "2.0.0",
        < 500 => "4.0.0",
        _ => "5.0.0",
    };

    /// <summary>
    /// RFC 2034 §4. status-code = class "." subject "." detail, of 1, 1 to 3 and 1 to 3 digits. One whose class is not
    /// that of the code says nothing.
    /// </summary>
    private bool TryStatus(ReadOnlySpan<byte> text, out string status, out int length)
    {
        status = "";
        length = text.IndexOf((byte)' ');
        length = length < 0 ? text.Length : length;
        var word = text[..length];
        if (length is < 5 or > 9 || word[0] - '0' != Code / 100 || word[1] != (byte)'.')
        {
            return false;
        }

        var detail = word[2..].IndexOf((byte)'.') + 2;
        if (detail is < 3 or > 5 || length - detail is < 2 or > 4
            || !AsciiSets.IsAll(word[2..detail], AsciiSets.Digits)
            || !AsciiSets.IsAll(word[(detail + 1)..], AsciiSets.Digits))
        {
            return false;
        }

        foreach (var common in CommonStatuses)
        {
            if (Ascii.Equals(word, common))
            {
                status = common;
                return true;
            }
        }

        status = Encoding.ASCII.GetString(word);
        return true;
    }

    private static string TextOf(ReadOnlySpan<byte> text)
    {
        var all = Encoding.UTF8.GetString(text);
        return all.AsSpan().IndexOfAnyExceptInRange(' ', '~') < 0
            ? all
            : string.Create(all.Length, all, static (span, source) =>
            {
                for (var i = 0; i < span.Length; i++)
                {
                    var isHidden = char.IsControl(source[i])
                        || char.GetUnicodeCategory(source[i]) is UnicodeCategory.Format
                            or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;
                    span[i] = isHidden ? ' ' : source[i];
                }
            });
    }

    private static string Cut(string text, int length) =>
        text.Length <= length ? text : text[..(length - (char.IsHighSurrogate(text[length - 1]) ? 1 : 0))];
}
