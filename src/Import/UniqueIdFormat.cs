using System.Globalization;
using System.Text;

namespace MailCluster.Import;

/// <summary>
/// Implements Dovecot's pop3_uidl_format: %u (UID), %v (UIDVALIDITY), %f (file name), %g (GUID) and %% (a percent
/// sign). Before u or v, "X" selects hexadecimal and a width such as "08" adds leading zeros.
/// </summary>
internal sealed class UniqueIdFormat
{
    public const string Default = "%08Xu%08Xv";

    private const int WidthMax = 20;

    private readonly List<Piece> _pieces = [];

    private UniqueIdFormat()
    {
    }

    private enum Variable
    {
        Text,
        Uid,
        UidValidity,
        FileName,
        Guid,
    }

    /// <summary>True for the default format, unless the operator has named it.</summary>
    public bool IsAssumed { get; set; }

    /// <summary>
    /// True if the id begins with a UID in the default format. Other formats with 16 digits, such as %08Xv%08Xu, begin
    /// with the UIDVALIDITY. That is usually a time, and so has no leading zero.
    /// </summary>
    /// <param name="assumed">The id that the default format gives the same message now.</param>
    public static bool HasDefaultForm(string uniqueId, string assumed)
    {
        if (uniqueId is not ['0', ..] || uniqueId.Length != 16 || !uniqueId.All(char.IsAsciiHexDigit))
        {
            return false;
        }

        var isSwapped = uniqueId[8..] + uniqueId[..8] == assumed;
        return !isSwapped && uniqueId[..8] != "00000000";
    }

    /// <summary>Returns null and an error message if the format uses anything unsupported.</summary>
    public static UniqueIdFormat? Parse(string text, out string fault)
    {
        var format = new UniqueIdFormat { IsAssumed = text == Default };
        fault = "";
        for (var at = 0; at < text.Length;)
        {
            var percent = text.IndexOf('%', at);
            var end = percent < 0 ? text.Length : percent;
            format._pieces.Add(new Piece(Variable.Text, text[at..end], 0, false));
            at = end;
            if (percent >= 0 && !format.TryAddVariable(text, ref at))
            {
                fault = text.Contains("%m", StringComparison.Ordinal)
                    ? "%m (a digest of the headers) is not supported; have Dovecot keep its ids with pop3_save_uidl=yes"
                    : $"\"{text[percent..]}\" is not %u, %v, %f or %g (a width of 01 to {WidthMax} and X may precede u and v)";
                return null;
            }
        }

        return format;
    }

    /// <param name="fileName">The Maildir file name without flags.</param>
    public string Write(DovecotMessage message, uint uidValidity, string fileName)
    {
        var text = new StringBuilder();
        foreach (var piece in _pieces)
        {
            var value = piece.Variable switch
            {
                Variable.Uid => Number(message.Uid, piece),
                Variable.UidValidity => Number(uidValidity, piece),
                Variable.FileName => fileName,
                Variable.Guid => message.Guid ?? fileName,
                _ => piece.Text,
            };
            text.Append(value.PadLeft(piece.Width, '0'));
        }

        return text.ToString();
    }

    private static string Number(uint number, Piece piece) =>
        number.ToString(piece.IsHexadecimal ? "x" : "D", CultureInfo.InvariantCulture);

    private bool TryAddVariable(string text, ref int at)
    {
        at++;
        var width = 0;
        if (at < text.Length && text[at] == '0')
        {
            var from = ++at;
            while (at < text.Length && char.IsAsciiDigit(text[at]))
            {
                at++;
            }

            if (!int.TryParse(text.AsSpan(from, at - from), out width) || width > WidthMax)
            {
                return false;
            }
        }

        var isHexadecimal = at < text.Length && text[at] == 'X';
        at += isHexadecimal ? 1 : 0;
        if (at == text.Length)
        {
            return false;
        }

        switch (text[at++])
        {
            case 'u':
                _pieces.Add(new Piece(Variable.Uid, "", width, isHexadecimal));
                return true;
            case 'v':
                _pieces.Add(new Piece(Variable.UidValidity, "", width, isHexadecimal));
                return true;
            case 'f' when width == 0 && !isHexadecimal:
                _pieces.Add(new Piece(Variable.FileName, "", 0, false));
                return true;
            case 'g' when width == 0 && !isHexadecimal:
                _pieces.Add(new Piece(Variable.Guid, "", 0, false));
                return true;
            case '%' when width == 0 && !isHexadecimal:
                _pieces.Add(new Piece(Variable.Text, "%", 0, false));
                return true;
            default:
                return false;
        }
    }

    private sealed record Piece(Variable Variable, string Text, int Width, bool IsHexadecimal);
}
