using System.Globalization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Import.Users;

/// <summary>
/// The files of one user import. The API identifies a row only by its line number, so an offset is added to the alias
/// file's line numbers to tell the two files apart in the response.
/// </summary>
internal sealed record SourceFiles(string Users, string? Aliases)
{
    /// <summary>This is larger than the line count of any file that can be imported.</summary>
    public const int AliasOffset = 100_000_000;

    private const int ShownLengthMax = 600;

    /// <summary>Makes text from a file safe for a terminal: control characters are shown as their code.</summary>
    public static string Visible(string text) => string.Concat(text.Take(ShownLengthMax).Select(static each =>
        char.GetUnicodeCategory(each) is UnicodeCategory.Control or UnicodeCategory.Format
            or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator
            ? $"<U+{(int)each:X4}>" : each.ToString())) + (text.Length > ShownLengthMax ? "…" : "");

    public string Describe(ImportNote note)
    {
        var line = note.Line == 0 ? "" : $", line {note.Line % AliasOffset}";
        return $"{Visible(note.Line > AliasOffset ? Aliases! : Users)}{line}: {Visible(note.Reason)}";
    }

    /// <summary>Returns the note with its real line number. A note about the alias file names that file.</summary>
    public ImportNote WithoutOffset(ImportNote note) =>
        note.Line > AliasOffset ? new(note.Line - AliasOffset, $"{Aliases}: {note.Reason}") : note;
}
