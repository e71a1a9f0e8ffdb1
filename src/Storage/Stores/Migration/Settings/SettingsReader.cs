using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Storage.Backups;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <summary>
/// Reads the declared rows of an owner from the store or a backup. Credentials are opened if the session has their key,
/// so that they can be compared. Other secrets come as they are stored.
/// </summary>
internal static class SettingsReader
{
    /// <param name="schema">The columns of a backup, or null for the running store.</param>
    public static async ValueTask<SavedSettings> ReadAsync(
        ISqlSession session, SettingsOwner owner, BackupSchema? schema = null)
    {
        var settings = new SavedSettings();
        foreach (var copied in CopiedTable.Of(owner.Kind))
        {
            var table = copied.Table;
            if (schema?.Has($"{table.Name}.{table.OwnerColumn}") == false)
            {
                continue;
            }

            var rows = await ListAsync(session, copied, schema, table.Where, [owner.ValueIn(table)])
                .ConfigureAwait(false);
            foreach (var row in rows.Where(row => table.Transfer == Transfer.Rows || row.Count > copied.Keys.Length))
            {
                // Several features have columns in the owner's own row.
                if (!settings.TryAdd(table.Name, []) && copied.Keys.Length == 0)
                {
                    row.ToList().ForEach(cell => settings[table.Name][0].Add(cell.Key, cell.Value));
                }
                else
                {
                    settings[table.Name].Add(row);
                }
            }
        }

        return settings;
    }

    public static ValueTask<ImmutableArray<SavedRow>> ListAsync(
        ISqlSession session, CopiedTable copied, BackupSchema? schema, string where, object[] values)
    {
        var name = copied.Table.Name;
        var expressions = copied.Columns.Select(column => schema?.Has($"{name}.{column.Name}") == false
            ? column.Formerly ?? column.Implied ?? "NULL"
            : column.Implied is { } implied ? $"coalesce({column.Name}, {implied})"
            : column.IsBoolean ? $"CAST({column.Name} AS integer)"
            : column.ReadAs ?? column.NameOfId ?? column.Name);
        return session.ListAsync(
            $"SELECT {string.Join(", ", expressions.DefaultIfEmpty("1"))} FROM {name} WHERE {where} ORDER BY 1",
            row => Read(copied.Columns, row, session.Secrets.Key), values);
    }

    private static SavedRow Read(DeclaredColumn[] columns, ISqlRow row, DataKey? key)
    {
        var saved = new SavedRow();
        foreach (var (index, column) in columns.Index())
        {
            if (!row.IsNull(index) && (column.Default is null || row.Number(index) != column.Default))
            {
                var text = column.Type switch
                {
                    ColumnType.Number => row.Number(index).ToString(CultureInfo.InvariantCulture),
                    ColumnType.Bytes => Convert.ToBase64String(row.Octets(index)),
                    _ => row.Text(index),
                };
                saved[column.Name] = column.Credential?.OpenSaved(key, text) ?? text;
            }
        }

        return saved;
    }
}
