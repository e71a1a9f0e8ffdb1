namespace MailCluster.Admin.Operations;

/// <summary>
/// Keeps a cell from being run as a formula. Addresses and tenant names may start with the characters that start one,
/// so such a cell gets an apostrophe in front, which an import removes again.
/// </summary>
internal static class SpreadsheetText
{
    /// <summary>Returns one row of CSV (RFC 4180), with its line end.</summary>
    public static string Row(params IEnumerable<string> cells) => string.Join(',', cells.Select(Cell)) + "\r\n";

    public static string Unescape(string cell) => cell is ['\'', ..] && IsLikeFormula(cell) ? cell[1..] : cell;

    // Quotes also keep a cell whole in a spreadsheet that splits at semicolons, and a "#" from starting a comment.
    private static string Cell(string text) => text.Length == 0
        ? ""
        : $"\"{(IsLikeFormula(text) ? "'" : "")}{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    private static bool IsLikeFormula(string text) => text.AsSpan().TrimStart("' ") is ['=' or '+' or '-' or '@', ..];
}
