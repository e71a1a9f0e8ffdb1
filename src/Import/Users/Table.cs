using System.Text.RegularExpressions;
using nietras.SeparatedValues;

namespace MailCluster.Import.Users;

/// <param name="Text">The value, without its quotes or any spaces outside them.</param>
/// <param name="IsPadded">True if the value was unquoted and had leading or trailing spaces.</param>
internal readonly record struct Cell(string Text, bool IsQuoted, bool IsPadded);

/// <summary>
/// A table in a text file: CSV (RFC 4180) with any usual separator, or the aligned output of psql and mysql. Titles may
/// come before the row of column names.
/// </summary>
internal sealed partial class Table
{
    /// <summary>The column names are searched for in this many lines.</summary>
    private const int TitleLinesMax = 100;

    private const string Separators = ",;\t|";

    private readonly string[] _lines;

    private Table(string[] lines, int header, char separator)
    {
        (_lines, HeaderLine, Separator) = (lines, header + 1, separator);
        Header = Split(lines[header], separator);
    }

    /// <summary>The number of the line with the column names, starting at 1.</summary>
    public int HeaderLine { get; }

    public char Separator { get; }

    public Cell[] Header { get; }

    /// <summary>The lines above the column names, except for empty ones and decoration.</summary>
    public IEnumerable<(int Line, Cell[] Cells)> Titles => _lines.Take(HeaderLine - 1)
        .Select((line, at) => (Line: at + 1, Text: line)).Where(static title => !Decoration().IsMatch(title.Text))
        .Select(title => (title.Line, Split(title.Text, Separator)));

    /// <summary>Returns null if no line names an address column.</summary>
    public static Table? Find(string[] lines) => Find(lines, UserColumns.Score);

    /// <param name="score">Returns how many cells are known column names, or 0 if they cannot be the names.</param>
    public static Table? Find(string[] lines, Func<string[], int> score)
    {
        var (separators, best, table) = (Separators, (Score: 0, Cells: 0), (Table?)null);
        for (var at = 0; at < Math.Min(lines.Length, TitleLinesMax); at++)
        {
            if (SeparatorLine().Match(lines[at]) is { Success: true } named)
            {
                separators = named.Groups[1].Value;
                continue;
            }

            if (table is not null && lines[at].Contains('@') && Split(lines[at], table.Separator).Length == best.Cells
                && best.Score > 1)
            {
                break;
            }

            foreach (var separator in separators)
            {
                var cells = Array.ConvertAll(Split(lines[at], separator), static cell => cell.Text);
                var rank = (Score: score(cells), Cells: cells.Length);

                // A comment such as "# users" is not a row of column names.
                if (rank.Score > (lines[at].TrimStart().StartsWith('#') ? 1 : 0) && rank.CompareTo(best) > 0)
                {
                    (best, table) = (rank, new(lines, at, separator));
                }
            }
        }

        return table;
    }

    /// <summary>Spaces around an unquoted value are only alignment if other cells are padded too.</summary>
    public bool HasOwnSpaces(Cell cell, Cell[] row) =>
        cell.IsPadded && !Header.Any(static each => each.IsPadded) && row.Count(static each => each.IsPadded) < 2;

    /// <summary>Returns the non-empty rows. Reading stops at the first quoting error.</summary>
    public List<(int Line, Cell[] Cells)> ReadRows(UserList list)
    {
        var (rows, next) = (new List<(int, Cell[])>(), HeaderLine + 1);
        var lines = _lines[HeaderLine..];
        if (Header is [{ Text: "" }, .., { Text: "" }] && Separator == '|')
        {
            // A table drawn with borders may be followed by a legend, which is dropped.
            lines = lines[..(Array.FindLastIndex(lines, static line => line.AsSpan().ContainsAny('|', '@')) + 1)];
        }

        try
        {
            using var reader = Open(string.Join('\n', lines), Separator);
            foreach (var row in reader)
            {
                // Sep's own line numbers are not exact.
                var (line, whole) = (next, row.Span.ToString());
                next += whole.Count('\n') + 1;
                var raw = RawCells(row);
                if (Array.Exists(raw, IsMisquoted))
                {
                    list.Fault(line, "a quotation mark is not closed, or is not doubled inside a value");
                    break;
                }

                var cells = Array.ConvertAll(raw, CellOf);
                if (!Decoration().IsMatch(whole) && !cells.All(static cell => string.IsNullOrWhiteSpace(cell.Text)))
                {
                    rows.Add((line, cells));
                }
            }
        }
        catch (NotSupportedException)
        {
            // Sep limits the length of a row.
            list.Fault(next, "the row is too long; perhaps a quotation mark is not closed");
        }

        return rows;
    }

    /// <summary>Database tools do not quote values, so a quotation mark in their output is an ordinary one.</summary>
    private static SepReader Open(string text, char separator) => Sep.Reader(options => options with
    {
        Sep = new(separator),
        HasHeader = false,
        DisableColCountCheck = true,
        DisableQuotesParsing = !text.Split('\n', separator).Any(static cell => cell.AsSpan().TrimStart() is ['"', ..]),
    }).FromText(text);

    private static string[] RawCells(SepReader.Row row)
    {
        var cells = new string[row.ColCount];
        for (var column = 0; column < cells.Length; column++)
        {
            cells[column] = row[column].ToString();
        }

        return cells;
    }

    private static Cell[] Split(string line, char separator)
    {
        const int LengthMax = 64 * 1024;
        using var reader = Open(line[..Math.Min(line.Length, LengthMax)], separator);
        return reader.MoveNext() ? Array.ConvertAll(RawCells(reader.Current), CellOf) : [];
    }

    /// <summary>Detects a stray quotation mark, which would silently merge cells or rows.</summary>
    private bool IsMisquoted(string raw) => raw.Trim() is ['"', .. var rest]
        ? rest is not [.., '"'] || rest[..^1].Replace("\"\"", "", StringComparison.Ordinal).Contains('"')
        : raw.AsSpan().ContainsAny('\n', Separator);

    private static Cell CellOf(string raw) => raw.Trim() is ['"', .. var inner, '"']
        ? new(inner.Replace("\"\"", "\"", StringComparison.Ordinal), IsQuoted: true, IsPadded: false)
        : new(raw.Trim(), IsQuoted: false, IsPadded: raw.AsSpan().Trim().Length < raw.Length);

    [GeneratedRegex(@"^""?sep=([,;\t|:])", RegexOptions.IgnoreCase)]
    private static partial Regex SeparatorLine();

    /// <summary>
    /// Matches ruled lines, code fences, psql and mysql row counts, and Excel and PowerShell directives.
    /// </summary>
    [GeneratedRegex(
        @"^(?:[-+=|:,;\s]*|```\w*|\(\d+ \p{L}+\)|\d+ rows? in set.*|""?sep=.*|""?#TYPE .*)\s*$",
        RegexOptions.IgnoreCase | RegexOptions.NonBacktracking)]
    private static partial Regex Decoration();
}
