using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Spectre.Console;

namespace MailCluster.Frontend.Commands;

/// <summary>Where a command reads and writes: tables and colour for people, tab-separated lines for scripts.</summary>
internal sealed class Terminal
{
    private readonly TextReader _input;

    /// <param name="isInteractive">Both ends are a terminal.</param>
    public Terminal(TextReader input, TextWriter output, TextWriter error, bool isInteractive)
    {
        _input = input;
        Output = output;
        Error = error;
        IsInteractive = isInteractive;
    }

    public TextWriter Output { get; }

    public TextWriter Error { get; }

    public bool IsInteractive { get; }

    /// <summary>Made when it is first asked for: a node that serves has no need of it.</summary>
    public IAnsiConsole Ansi =>
        field ??= AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Output) });

    public static Terminal OfProcess() => new(
        Console.In, Console.Out, Console.Error, !Console.IsOutputRedirected && !Console.IsInputRedirected);

    /// <summary>
    /// U+FFFD stands where octets were no text in the expected encoding; nobody types it (RFC 4013 §2.3 forbids it).
    /// </summary>
    public static bool IsMisread(string text) => text.Contains('\uFFFD');

    public void Line(string text) => Output.WriteLine(text);

    /// <summary>A table on a terminal; otherwise one line per row, tabs between, no heading.</summary>
    /// <param name="spare">Columns that a narrow terminal does without, the first of them first.</param>
    public void Table(
        IReadOnlyList<string> columns, IReadOnlyList<string[]> rows, string whenEmpty, params string[] spare)
    {
        if (!IsInteractive)
        {
            foreach (var row in rows)
            {
                Output.WriteLine(string.Join('\t', row.Select(Visible)));
            }

            return;
        }

        if (rows.Count == 0)
        {
            Output.WriteLine(whenEmpty);
            return;
        }

        Draw(columns, rows, spare);
    }

    public void Json<T>(T value, JsonTypeInfo<T> type) => Output.WriteLine(JsonSerializer.Serialize(value, type));

    /// <summary>Writes the items of all pages as one indented JSON array.</summary>
    public void JsonList<T>(IEnumerable<T> items, JsonTypeInfo<T> type)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(text, new JsonWriterOptions { Indented = true }))
        {
            writer.WriteStartArray();
            foreach (var item in items)
            {
                JsonSerializer.Serialize(writer, item, type);
            }

            writer.WriteEndArray();
        }

        Output.WriteLine(Encoding.UTF8.GetString(text.WrittenSpan));
    }

    /// <summary>Asks without showing what is typed; null where nobody can be asked.</summary>
    public string? Secret(string prompt) =>
        IsInteractive ? Ansi.Prompt(new TextPrompt<string>(prompt) { AllowEmpty = true }.Secret()) : null;

    /// <summary>Everything but yes is no.</summary>
    public bool Confirm(string question)
    {
        Output.Write($"{question} [y/N] ");
        Output.Flush();
        var answer = ReadLine()?.Trim();
        return "y".Equals(answer, StringComparison.OrdinalIgnoreCase)
            || "yes".Equals(answer, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Drops the byte order mark that a redirected file may start with.</summary>
    public string? ReadLine() => _input.ReadLine()?.TrimStart(EnvironmentText.ByteOrderMark);

    /// <summary>
    /// Some cells are what strangers said: a control character would move the cursor, or begin a cell of its own.
    /// </summary>
    private static string Visible(string cell) => cell.Any(char.IsControl)
        ? string.Concat(cell.Select(character => char.IsControl(character) ? '\uFFFD' : character))
        : cell;

    private void Draw(IReadOnlyList<string> columns, IReadOnlyList<string[]> rows, string[] spare)
    {
        var shown = Enumerable.Range(0, columns.Count).ToList();
        var left = new Queue<string>(spare);
        while (left.Count > 0 && shown.Sum(WidthOf) + 1 > Ansi.Profile.Width)
        {
            var gone = left.Dequeue();
            shown.RemoveAll(column => columns[column] == gone);
        }

        var table = new Table { Border = TableBorder.Rounded };
        foreach (var column in shown)
        {
            table.AddColumn(new TableColumn(new Text(columns[column], new Style(decoration: Decoration.Bold))));
        }

        foreach (var row in rows)
        {
            table.AddRow(shown.Select(column => new Text(Visible(row[column]))));
        }

        Ansi.Write(table);
        if (shown.Count < columns.Count)
        {
            var hidden = columns.Where((_, column) => !shown.Contains(column));
            Output.WriteLine($"Left out, as the terminal is narrow: {string.Join(", ", hidden)}. --json has all.");
        }

        // With its border and a space on each side.
        int WidthOf(int column) =>
            Math.Max(rows.Max(row => row[column].GetCellWidth()), columns[column].GetCellWidth()) + 3;
    }
}
