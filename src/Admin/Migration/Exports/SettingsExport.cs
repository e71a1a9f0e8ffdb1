using System.Text.Json;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>
/// Adds the declared settings to an export, in parts that an import applies in one transaction each. With a key, each
/// part is written a second time: encrypted, and with its secrets.
/// </summary>
internal sealed class SettingsExport(SettingsStore store, ExportArchive archive, ExportKey? key)
{
    public const int EntriesPerPart = 100;

    private const int RowsPerPart = 1000;
    private const int UnreadableMax = 100;

    private readonly List<SettingsEntry> _part = [];

    public int Parts { get; private set; }

    /// <summary>Names the first secrets that the store could not decrypt.</summary>
    public List<string> Unreadable { get; } = [];

    public async Task AddAsync(SettingsOwner owner, string? domain, string? user, CancellationToken cancellationToken)
    {
        var tables = new SavedSettings();
        foreach (var (table, rows) in await store.ReadAsync(owner, cancellationToken))
        {
            if (key is not null && Unreadable.Count < UnreadableMax
                && rows.Exists(static row => row.ContainsKey(SavedRow.Withheld)))
            {
                Unreadable.Add($"a secret of {owner.Name} in {table}: this node cannot decrypt it");
            }

            foreach (var some in rows.Chunk(RowsPerPart))
            {
                tables[table] = [.. some];
                if (tables.Values.Sum(static added => added.Count) >= RowsPerPart)
                {
                    await AddAsync(new(tables, domain, user));
                    tables = [];
                }
            }
        }

        if (tables.Count > 0)
        {
            await AddAsync(new(tables, domain, user));
        }
    }

    public async Task FlushAsync()
    {
        if (_part.Count == 0)
        {
            return;
        }

        Parts++;
        if (key is not null)
        {
            var file = ExportNames.OfSecrets(Parts);
            await archive.AddFileAsync(file, new MemoryStream(key.Seal(file, Serialize())));
        }

        _part.ForEach(static entry => entry.Tables.WithholdSecrets(entry.Kind));
        await archive.AddFileAsync(ExportNames.OfSettings(Parts), new MemoryStream(Serialize()));
        _part.Clear();
    }

    private Task AddAsync(SettingsEntry entry)
    {
        _part.Add(entry);
        return _part.Count == EntriesPerPart || _part.Sum(static each => each.Rows) >= RowsPerPart
            ? FlushAsync()
            : Task.CompletedTask;
    }

    private byte[] Serialize() => JsonSerializer.SerializeToUtf8Bytes(_part, ExportJson.Default.ListSettingsEntry);
}
