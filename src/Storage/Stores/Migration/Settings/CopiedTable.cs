using System.Buffers.Text;
using System.Globalization;
using MailCluster.Storage.Declarations;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <summary>A declared table whose rows are copied column by column.</summary>
internal sealed class CopiedTable(string feature, DeclaredTable table)
{
    private const int LineLengthMax = 1000;

    private static readonly ILookup<OwnerKind, CopiedTable> s_all = ByOwner(Features.All);
    private static readonly ILookup<OwnerKind, CopiedTable> s_files = ByOwner(FileSettings.All);

    public string Feature => feature;

    public DeclaredTable Table { get; } = table;

    public DeclaredColumn[] Columns { get; } = [.. table.Columns.Where(static column => column.Reason is null)];

    public DeclaredColumn[] Keys { get; } = [.. table.Columns.Where(static column => column.IsKey)];

    public static IEnumerable<CopiedTable> Of(OwnerKind owner) => s_all[owner];

    /// <summary>Includes the <see cref="FileSettings"/>. They come first, as they do in an import.</summary>
    public static IEnumerable<CopiedTable> OfMove(OwnerKind owner) => s_files[owner].Concat(s_all[owner]);

    public string KeyOf(SavedRow row) => string.Join('\0', Keys.Select(key => row.GetValueOrDefault(key.Name)));

    /// <summary>Names a row for a report, without its secrets.</summary>
    public string Describe(SavedRow row) =>
        Keys is [{ IsSecret: false } key, ..] && row.TryGetValue(key.Name, out var name) && IsValid(key, name)
            ? $"{feature} ({name})"
            : feature;

    public DeclaredColumn[] WithheldIn(SavedRow row) => row.TryGetValue(SavedRow.Withheld, out var names)
        ? [.. Columns.IntersectBy(names.Split(' '), static column => column.Name)]
        : [];

    /// <summary>Returns the name of a column whose value is missing or out of its range, or null.</summary>
    public string? FindInvalid(SavedRow row) => Array.Find(
        Columns, column => row.TryGetValue(column.Name, out var text) ? !IsValid(column, text) : !column.IsOptional)
        ?.Name;

    private static ILookup<OwnerKind, CopiedTable> ByOwner(IEnumerable<Feature> features) => features
        .SelectMany(static each => each.Tables.Select(part => new CopiedTable(each.Name, part)))
        .Where(static each => each is { Table.Transfer: Transfer.Rows } or { Columns.Length: > 0 })
        .ToLookup(static each => each.Table.Owner);

    private static bool IsValid(DeclaredColumn column, string text)
    {
        long? size = column.Type switch
        {
            ColumnType.Number => long.TryParse(text, CultureInfo.InvariantCulture, out var number)
                && number.ToString(CultureInfo.InvariantCulture) == text ? number : null,
            ColumnType.Bytes => Base64.IsValid(text, out var length) ? length : null,
            _ => text.Any(each => each == '\0' || (column.Max <= LineLengthMax && char.IsControl(each)))
                ? null : text.Length,
        };

        // An import of a stolen sealed value would make the next export open it.
        return size >= column.Min && size <= column.Max
            && (column.Credential is null || column.Credential.OpenSaved(null, text) is not null);
    }
}
