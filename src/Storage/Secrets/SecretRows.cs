namespace MailCluster.Storage.Secrets;

/// <summary>How many values of a column are in each state.</summary>
/// <param name="Unreadable">The values that are encrypted, but not with the available key.</param>
internal sealed record SecretCount(SecretColumn Column, long Plain, long Encrypted, long Unreadable);

/// <summary>Counts, encrypts and discards the values of all <see cref="SecretColumns"/>.</summary>
internal static class SecretRows
{
    private const int RowsPerRead = 5000;

    /// <summary>Keeps each transaction short, because on SQLite mail waits for it.</summary>
    private const int RowsPerWrite = 100;

    /// <summary>Encrypts every value that is still plain. Several nodes may do this at once.</summary>
    /// <returns>The number of values that this call encrypted.</returns>
    public static async Task<long> EncryptAsync(ISqlEngine engine, DataKey key, CancellationToken cancellationToken)
    {
        var encrypted = 0L;
        foreach (var column in SecretColumns.All)
        {
            int before, changed;
            do
            {
                (before, changed) = await EncryptSomeAsync(engine, column, key, cancellationToken)
                    .ConfigureAwait(false);
                encrypted += changed;
            }
            while (before == RowsPerRead && changed > 0);
        }

        return encrypted;
    }

    /// <param name="key">Null if no key is available, so that every encrypted value is unreadable.</param>
    public static async ValueTask<IReadOnlyList<SecretCount>> CountAsync(ISqlSession session, DataKey? key)
    {
        var counts = new List<SecretCount>();
        foreach (var column in SecretColumns.All)
        {
            counts.AddRange(await session.ListAsync(
                $"SELECT count(CASE WHEN length({column.Column}) > 0 THEN 1 END), "
                + $"count(CASE WHEN substr({column.Column}, 1, 8) = $1 THEN 1 END), "
                + $"count(CASE WHEN {IsUnreadable(column)} THEN 1 END) FROM {column.Table}",
                row => new SecretCount(
                    column, row.Number(0) - row.Number(1), row.Number(1) - row.Number(2), row.Number(2)),
                Prefixes(key)).ConfigureAwait(false));
        }

        return counts;
    }

    /// <summary>Discards the unreadable values. Without a key, the store no longer needs one afterwards.</summary>
    public static async ValueTask DiscardAsync(ISqlSession session, DataKey? key)
    {
        foreach (var column in SecretColumns.All)
        {
            var statement = column.DiscardBySetting is { } setting
                ? $"UPDATE {column.Table} SET {setting}" : $"DELETE FROM {column.Table}";
            _ = await session.RunAsync($"{statement} WHERE {IsUnreadable(column)}", Prefixes(key))
                .ConfigureAwait(false);
        }

        await CredentialTable.DiscardAsync(session, key).ConfigureAwait(false);
        if (key is null)
        {
            await DataKeyStore.DeleteAsync(session).ConfigureAwait(false);
        }
    }

    private static string IsUnreadable(SecretColumn column) =>
        $"substr({column.Column}, 1, 8) = $1 AND substr({column.Column}, 1, 16) <> $2";

    public static object?[] Prefixes(DataKey? key) =>
        [DataKey.Marker.ToArray(), key is null ? new byte[1] : key.Prefix.ToArray()];

    private static async Task<(int Found, int Changed)> EncryptSomeAsync(
        ISqlEngine engine, SecretColumn column, DataKey key, CancellationToken cancellationToken)
    {
        string[] keys = [.. column.TextKeys, .. column.NumberKeys];
        var rows = await engine.ReadAsync(
            session => session.ListAsync(
                $"SELECT {string.Join(", ", keys.Prepend(column.Column))} FROM {column.Table} "
                + $"WHERE length({column.Column}) > 0 AND substr({column.Column}, 1, 8) <> $1 LIMIT $2",
                row => (Secret: row.Octets(0), Key: keys.Select((_, index) => index < column.TextKeys.Length
                    ? (object)row.Text(index + 1) : row.Number(index + 1)).ToArray()),
                DataKey.Marker.ToArray(), (long)RowsPerRead),
            cancellationToken).ConfigureAwait(false);

        // The old value is part of the condition, so that a secret that was replaced meanwhile is not overwritten.
        var update = $"UPDATE {column.Table} SET {column.Column} = $1 WHERE {column.Column} = $2"
            + string.Concat(keys.Select(
                static (name, index) => FormattableString.Invariant($" AND {name} = ${index + 3}")));
        var changed = 0;
        foreach (var batch in rows.Chunk(RowsPerWrite))
        {
            changed += await engine.WriteAsync(
                async session =>
                {
                    var count = 0;
                    foreach (var (secret, row) in batch)
                    {
                        count += await session.RunAsync(update, [key.Encrypt(column, secret), secret, .. row])
                            .ConfigureAwait(false);
                    }

                    return count;
                },
                cancellationToken).ConfigureAwait(false);
        }

        return (rows.Length, changed);
    }
}
