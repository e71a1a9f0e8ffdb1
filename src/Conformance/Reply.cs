using System.Globalization;

namespace MailCluster.Conformance;

/// <summary>One server reply. It has no lines if the server did not answer.</summary>
/// <param name="Took">The time from the last send to the end of the reply.</param>
/// <param name="IsClosed">True if the connection closed before a reply arrived.</param>
internal sealed record Reply(IReadOnlyList<string> Lines, TimeSpan Took, bool IsClosed)
{
    public string First => Lines.Count > 0 ? Lines[0] : "";

    /// <summary>The SMTP reply code, or 0 if there is none.</summary>
    public int Code =>
        First.Length >= 3 && int.TryParse(
            First.AsSpan(0, 3), NumberStyles.None, CultureInfo.InvariantCulture, out var code) ? code : 0;

    /// <summary>The enhanced status code, such as "5.5.1" (RFC 3463 §2), or null.</summary>
    public string? Enhanced
    {
        get
        {
            var word = First.Length > 4 ? First[4..].Split(' ')[0] : "";
            var parts = word.Split('.');
            return parts.Length == 3 && parts[0] is "2" or "4" or "5"
                && parts.All(part => part.Length is >= 1 and <= 3 && part.All(char.IsAsciiDigit)) ? word : null;
        }
    }

    /// <summary>True for a positive POP3 response.</summary>
    public bool IsOk => First == "+OK" || First.StartsWith("+OK ", StringComparison.Ordinal);

    /// <summary>True for a negative POP3 response.</summary>
    public bool IsError => First == "-ERR" || First.StartsWith("-ERR ", StringComparison.Ordinal);

    public bool IsPositive => Code is >= 200 and < 400;

    public bool IsTransient => Code is >= 400 and < 500;

    public bool IsPermanent => Code is >= 500 and < 600;

    public bool Is(int code, string enhanced) => Code == code && Enhanced == enhanced;

    /// <summary>Returns the SMTP code and enhanced code, or the shortened first line of any other reply.</summary>
    public override string ToString() => this switch
    {
        { IsClosed: true, Lines.Count: 0 } => "connection closed",
        { Lines.Count: 0 } => "no reply",
        { Code: not 0, Enhanced: { } enhanced } => $"{Code} {enhanced}",
        { Code: 334 } => Shortened(First),
        { Code: not 0 } => First[..3],
        _ => Shortened(First),
    };

    private static string Shortened(string text) => text.Length <= 60 ? text : text[..57] + "...";
}
