using System.CommandLine;
using System.Text.Json.Serialization.Metadata;

namespace MailCluster.Admin.Commands;

/// <summary>The option --json, which replaces a command's text with the node's response.</summary>
internal sealed class JsonOption : Option<bool>
{
    private readonly Terminal _terminal;

    public JsonOption(Terminal terminal, string description)
        : base("--json") => (_terminal, Description) = (terminal, description);

    public static JsonOption ForObject(Terminal terminal) => new(terminal, "Prints a JSON object");

    public static JsonOption ForArray(Terminal terminal) => new(terminal, "Prints a JSON array");

    public void PrintOr<T>(ParseResult arguments, T value, JsonTypeInfo<T> type, Action printText) =>
        Choose(arguments, () => _terminal.Json(value, type), printText);

    public void PrintListOr<T>(ParseResult arguments, IEnumerable<T> items, JsonTypeInfo<T> type, Action printText) =>
        Choose(arguments, () => _terminal.JsonList(items, type), printText);

    private void Choose(ParseResult arguments, Action printJson, Action printText) =>
        (arguments.GetValue(this) ? printJson : printText).Invoke();
}
