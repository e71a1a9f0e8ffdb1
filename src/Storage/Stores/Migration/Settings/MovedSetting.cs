using System.Security.Cryptography;
using System.Text;
using MailCluster.Storage.Declarations;
using static System.FormattableString;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <summary>The smallest value that a move between clusters compares and replaces, such as an alias.</summary>
/// <param name="Key">Tells the table's values apart. It has one line for each part, and never a secret.</param>
/// <param name="Digest">In a change, the digest of the value to replace, or null if there must be none.</param>
/// <param name="Rows">Contains secrets. In a change, no rows remove the value.</param>
internal sealed record MovedSetting(
    string Feature, string Table, string Key, string? Digest, IReadOnlyList<SavedRow> Rows)
{
    /// <summary>The digest of a value with a secret that the node cannot decrypt.</summary>
    public const string Unreadable = "unreadable";

    internal string Id => $"{Feature}\n{Table}\n{Key}";

    internal string Name => Key.Length == 0 ? Feature : $"{Feature} ({Key.Replace('\n', ' ').Trim()})";

    /// <summary>Divides the rows of one owner into values.</summary>
    public static IEnumerable<MovedSetting> Of(CopiedTable copied, IEnumerable<SavedRow> rows)
    {
        var table = copied.Table;
        var keys = Array.FindAll(copied.Keys, key => !key.IsSecret && key.Name != table.ListKey);
        if (table is { Transfer: Transfer.Columns, IsIndivisible: false })
        {
            return from row in rows
                from column in ValuesIn(row)
                select Create(string.Join('\n', [.. KeyOf(row), column.Name]), [Only(row, [.. keys, column])]);
        }

        return rows.Where(row => table.Transfer == Transfer.Rows || ValuesIn(row).Any())
            .GroupBy(row => string.Join('\n', KeyOf(row)), (key, same) => Create(key, [.. same]));

        IEnumerable<string> KeyOf(SavedRow row) => keys.Select(key => row.GetValueOrDefault(key.Name, ""));

        IEnumerable<DeclaredColumn> ValuesIn(SavedRow row) =>
            copied.Columns.Where(one => one is { IsKey: false, IsCounter: false } && row.ContainsKey(one.Name));

        MovedSetting Create(string key, SavedRow[] same) =>
            new(copied.Feature, table.Name, key, DigestOf(copied, same), same);
    }

    /// <summary>Returns the declaration, or null if this version has none.</summary>
    public CopiedTable? TableFor(OwnerKind owner) =>
        CopiedTable.OfMove(owner).FirstOrDefault(copied => copied.Feature == Feature && copied.Table.Name == Table);

    private static SavedRow Only(SavedRow row, DeclaredColumn[] columns)
    {
        var part = new SavedRow();
        Array.ForEach(columns, column => part[column.Name] = row[column.Name]);
        return part;
    }

    /// <summary>The engines sort text differently, so the rows are sorted here.</summary>
    private static string DigestOf(CopiedTable copied, SavedRow[] rows)
    {
        var lines = rows.Select(row => string.Concat(
            from column in copied.Columns
            where !column.IsCounter && row.ContainsKey(column.Name)
            let value = column.WithoutUsage is { } reduce ? reduce(row[column.Name]) : row[column.Name]
            where value is not null
            select Invariant($"{column.Name} {value.Length} {value}")));
        return Array.Exists(rows, static row => row.ContainsKey(SavedRow.Withheld)) ? Unreadable
            : Convert.ToBase64String(
                SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', lines.Order(StringComparer.Ordinal)))), 0, 15);
    }
}

/// <param name="LeftOut">Names the owner's data that no move carries, with the reasons.</param>
internal sealed record MovedSettings(List<MovedSetting> Settings, List<string> LeftOut);
