using System.Buffers;

namespace MailCluster.Shared.Text;

/// <summary>Formats lines of comma-separated values (RFC 4180 §2).</summary>
public static class CsvText
{
    /// <summary>
    /// Spreadsheets run a cell that begins with one of these characters as a formula. A leading apostrophe prevents
    /// this.
    /// </summary>
    private static readonly SearchValues<char> FormulaStarts = SearchValues.Create("=+-@\t\r\n|%");

    private static readonly SearchValues<char> Quoted = SearchValues.Create(",\"\r\n;\t");

    /// <summary>Returns one CSV line, without a line ending.</summary>
    public static string Line(params ReadOnlySpan<string> cells)
    {
        var fields = new string[cells.Length];
        for (var i = 0; i < fields.Length; i++)
        {
            fields[i] = Field(cells[i]);
        }

        return string.Join(',', fields);
    }

    /// <summary>Escapes a cell. A negative integer gets no apostrophe, so that it remains a number.</summary>
    private static string Field(string cell)
    {
        if (cell.Length > 0 && FormulaStarts.Contains(cell[0])
            && !(cell.Length > 1 && cell[0] == '-' && cell.AsSpan(1).IndexOfAnyExceptInRange('0', '9') < 0))
        {
            cell = "'" + cell;
        }

        return cell.AsSpan().IndexOfAny(Quoted) < 0
            ? cell
            : $"\"{cell.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
    }
}
