using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Spectre.Console;

namespace MailCluster.Admin.Commands;

/// <summary>A command's input and output: tables on a terminal, tab-separated lines for scripts.</summary>
internal sealed class Terminal
{
    private readonly TextReader _input;

    /// <param name="isInteractive">Standard input and standard output are both a terminal.</param>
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

    /// <summary>Created on first use, because "serve" does not need it.</summary>
    public IAnsiConsole Ansi =>
        field ??= AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(Output) });

    public static Terminal OfProcess() => new(
        Console.In, Console.Out, Console.Error, !Console.IsOutputRedirected && !Console.IsInputRedirected);

    /// <summary>
    /// True if the text has U+FFFD, which replaces bytes that could not be decoded. RFC 4013 §2.3 forbids it in names
    /// and passwords.
    /// </summary>
    public static bool IsMisread(string text) => text.Contains('\uFFFD');

    public void Line(string text) => Output.WriteLine(text);

    /// <summary>Draws a table on a terminal. Otherwise writes tab-separated rows without a heading.</summary>
    /// <param name="spare">The columns to hide on a narrow terminal, in that order.</param>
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

    /// <summary>Prompts without echo. Returns null if there is no terminal.</summary>
    public string? Secret(string prompt) =>
        IsInteractive ? Ansi.Prompt(new TextPrompt<string>(prompt) { AllowEmpty = true }.Secret()) : null;

    /// <summary>Any answer other than "y" or "yes" means no.</summary>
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
    /// Replaces control characters. Cells can hold text from remote clients, which could move the cursor or split a
    /// row.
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
            Output.WriteLine($"Columns hidden to fit the terminal: {string.Join(", ", hidden)}. Use --json to see all.");
        }

        // A column also needs its border and a space on each side.
        int WidthOf(int column) =>
            Math.Max(rows.Max(row => row[column].GetCellWidth()), columns[column].GetCellWidth()) + 3;
    }
}
