using System.Collections.Immutable;
using System.Security.Cryptography;
using MailCluster.Shared.Accounts;
using static System.FormattableString;

namespace MailCluster.Storage.Secrets;

/// <summary>The numbers of users and administrators whose credentials are in each state.</summary>
internal readonly record struct PasswordCount(long Plain, long Sealed, long Unreadable);

/// <summary>Converts, counts and discards the credentials in one table. Removed users are included.</summary>
/// <param name="order">An indexed column of numbers, by which the table is divided into batches.</param>
internal sealed class CredentialTable(string name, string order, params CredentialColumn[] columns)
{
    private const long RowsPerBatch = 1000;

    private static readonly CredentialTable s_accounts = new(
        "account", "id", CredentialColumn.StoredKey, CredentialColumn.ServerKey, CredentialColumn.ImportedHash,
        CredentialColumn.AppPasswords, CredentialColumn.ReplacedHash);

    private static readonly CredentialTable s_administrators =
        new("administrator", "id", CredentialColumn.StoredKey, CredentialColumn.ServerKey);

    private static readonly CredentialTable s_sessions = new("web_session", "login", CredentialColumn.SessionStamp);

    /// <summary>The progress of a change is stored as an index into this list.</summary>
    public static IReadOnlyList<CredentialTable> All { get; } = [s_administrators, s_accounts, s_sessions];

    public string Name => name;

    private CredentialColumn[] Columns => columns;

    private string HasSealed => Any(static column => column.SealedSql);

    private string HasPlain =>
        this == s_sessions ? $"({HasSealed} IS NOT TRUE)" : Any(static column => $"NOT {column.SealedSql}");

    /// <summary>Reads all accounts, so only commands call it.</summary>
    public static async ValueTask<PasswordCount> CountAsync(ISqlSession session, DataKey? key)
    {
        var states = new[] { s_accounts, s_administrators }.Select(table =>
            $"SELECT CASE WHEN {table.HasUnreadable(key)} THEN 2 WHEN {table.HasPlain} THEN 0 "
            + $"WHEN {table.HasSealed} THEN 1 ELSE 3 END AS form FROM {table.Name}");
        var counts = (await session.ListAsync(
            $"SELECT form, count(*) FROM ({string.Join(" UNION ALL ", states)}) logins GROUP BY form",
            static row => (row.Number(0), row.Number(1)), SecretRows.Prefixes(key)).ConfigureAwait(false))
            .ToDictionary();
        return new(counts.GetValueOrDefault(0), counts.GetValueOrDefault(1), counts.GetValueOrDefault(2));
    }

    /// <summary>Deletes the unreadable passwords. An administrator gets keys that no password has.</summary>
    public static async ValueTask DiscardAsync(ISqlSession session, DataKey? key)
    {
        var prefixes = SecretRows.Prefixes(key);
        var sets = s_accounts.Columns.Select(
            column => $"{column.Name} = CASE WHEN {column.UnreadableSql(key)} THEN NULL ELSE {column.Name} END, ");

        // One statement for a million accounts would time out.
        for (var after = long.MinValue;
            await s_accounts.ListBatchAsync(session, after).ConfigureAwait(false) is [.., var last]; after = last)
        {
            _ = await session.RunAsync(
                $"UPDATE account SET {string.Concat(sets)}credential_version = credential_version + 1 "
                + $"WHERE id > $3 AND id <= $4 AND {s_accounts.HasUnreadable(key)}", [.. prefixes, after, last])
                .ConfigureAwait(false);
        }

        _ = await session.RunAsync(
            $"UPDATE administrator SET stored_key = $3, server_key = $3 WHERE {s_administrators.HasUnreadable(key)}",
            [.. prefixes, RandomNumberGenerator.GetBytes(ScramSha256.KeyOctets)]).ConfigureAwait(false);
        _ = await session.RunAsync($"DELETE FROM web_session WHERE {s_sessions.HasUnreadable(key)}", prefixes)
            .ConfigureAwait(false);
    }

    public ValueTask<ImmutableArray<long>> ListBatchAsync(ISqlSession session, long after) =>
        session.NumbersAsync($"SELECT {order} FROM {name} WHERE {order} > $1 ORDER BY 1 LIMIT $2", after, RowsPerBatch);

    /// <summary>Converts a range. It waits for no row, because it holds the rows of other tenants (I16).</summary>
    /// <returns>False if a locked row was left out, so that the range must be repeated.</returns>
    public async ValueTask<bool> ConvertAsync(ISqlSession session, bool seals, long after, long last, bool isPostgres)
    {
        var writer = new CredentialWriter(seals ? session.Secrets.Key : null);
        var due = $"{order} > $2 AND {order} <= $3 AND {(seals ? HasPlain : HasSealed)}";
        var (free, unreadable) = ($"{due} FOR UPDATE SKIP LOCKED", 0);
        object?[] values = [DataKey.Marker.ToArray(), after, last];
        if (this == s_sessions)
        {
            await SessionStamps.ConvertAsync(session, writer, free, values).ConfigureAwait(false);
        }
        else
        {
            var rows = await session.ListAsync(
                $"SELECT {List(static (column, _) => column.Name)}, id FROM {name} WHERE {free}", Convert, values)
                .ConfigureAwait(false);
            await UpdateAsync(session, [.. rows], isPostgres).ConfigureAwait(false);
        }

        return await session.NumberAsync($"SELECT count(*) FROM {name} WHERE {due}", values).ConfigureAwait(false)
            <= unreadable;

        // An unreadable value stays as it is.
        object?[] Convert(ISqlRow row)
        {
            var reader = new CredentialReader(row, session.Secrets);
            object?[] converted =
            [
                .. columns.Select(object? (column, index) => row.IsNull(index) ? null
                    : column.IsText ? writer.Text(column, reader.Text(column, index)) ?? row.Text(index)
                    : writer.Bytes(column, reader.Bytes(column, index)) ?? row.Octets(index)),
                row.Number(columns.Length),
            ];
            unreadable += !seals && reader.Problem is not null ? 1 : 0;
            return converted;
        }
    }

    /// <summary>PostgreSQL gets one statement, because the triggers on "account" run once for each.</summary>
    private async ValueTask UpdateAsync(ISqlSession session, object?[][] rows, bool isPostgres)
    {
        var id = Invariant($"${columns.Length + 1}");
        if (!isPostgres)
        {
            _ = await session.RunEachAsync(
                $"UPDATE {name} SET {List(static (column, mark) => $"{column.Name} = {mark}")} WHERE id = {id}", rows)
                .ConfigureAwait(false);
            return;
        }

        _ = await session.RunAsync(
            $"UPDATE {name} t SET {List(static (column, _) => $"{column.Name} = v.{column.Name}")} "
            + $"FROM unnest({List(static (_, mark) => mark)}, {id}) v ({List(static (column, _) => column.Name)}, id) "
            + $"WHERE t.id = v.id AND t.id = ANY ({id})",
            [
                .. columns.Select(object (column, index) => column.IsText ? Of<string>(index) : Of<byte[]>(index)),
                Of<long>(columns.Length),
            ]).ConfigureAwait(false);

        T?[] Of<T>(int index) => Array.ConvertAll(rows, row => (T?)row[index]);
    }

    private string HasUnreadable(DataKey? key) => Any(column => column.UnreadableSql(key));

    private string Any(Func<CredentialColumn, string> test) => $"({string.Join(" OR ", columns.Select(test))})";

    /// <param name="item">Receives each column and the mark of its parameter.</param>
    private string List(Func<CredentialColumn, string, string> item) =>
        string.Join(", ", columns.Select((column, index) => item(column, Invariant($"${index + 1}"))));
}
