using MailCluster.Storage.Declarations;
using static System.FormattableString;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <summary>
/// Adds, changes or removes one <see cref="MovedSetting"/> inside a directory transaction. As in an import, the rows
/// are checked first, and all names in the SQL come from the declarations.
/// </summary>
internal sealed class SettingReplacer(ISqlSession session, SettingsOwner owner, WriteOptions options)
{
    private const string NoParent = "the user, group or entry that it names is missing";

    /// <returns>Why the value was not replaced, or null.</returns>
    public async ValueTask<string?> ReplaceAsync(
        CopiedTable copied, string key, IReadOnlyList<SavedRow> old, IReadOnlyList<SavedRow> wanted)
    {
        var table = copied.Table;
        foreach (var row in wanted)
        {
            if (await FindProblemAsync(copied, row, isNew: old.Count == 0).ConfigureAwait(false) is { } problem)
            {
                return problem;
            }
        }

        if (wanted.Count == 0 ? old.Count == 0
            : wanted.Count > table.RowsMax || wanted.DistinctBy(copied.KeyOf).Count() < wanted.Count
                || !MovedSetting.Of(copied, wanted).Select(static one => one.Key).SequenceEqual([key]))
        {
            return "the rows do not form this value";
        }

        var failure = table.Name == FileSettings.AliasTargets
            ? await ReplaceAliasAsync(copied, key, wanted).ConfigureAwait(false)
            : table.Transfer == Transfer.Rows ? await ReplaceRowsAsync(copied, old, wanted).ConfigureAwait(false)
            : key == DeclaredColumn.PermanentIdName ? await ReplaceIdAsync(wanted).ConfigureAwait(false)
            : await ReplaceColumnsAsync(copied, old, wanted).ConfigureAwait(false);
        if (failure is null && (wanted.Count > 0 ? table.AfterCopy : table.AfterRemoval) is { } update)
        {
            _ = await session.RunAsync(update, owner.Id).ConfigureAwait(false);
        }

        return failure;
    }

    private async ValueTask<string?> FindProblemAsync(CopiedTable copied, SavedRow row, bool isNew)
    {
        // Whoever may add a user may also choose the user's credentials, and old ones must not stay valid.
        var table = copied.Table;
        var isCredential = owner.Kind == OwnerKind.User && Array.Exists(copied.Columns, static one => one.IsSecret);
        var problem = row.ContainsKey(SavedRow.Withheld) ? "the old cluster cannot decrypt it"
            : copied.FindInvalid(row) is { } invalid ? $"the value of \"{invalid}\" is not valid"
            : table.IsOfServer(row) ? "each cluster has its own"
            : table.AuthorityOf(row) > options.Authority && !isCredential ? "the export was imported without --trust"
            : options.Check(table, row);
        problem ??= table.FindObstacle is { } find ? await find(session, row).ConfigureAwait(false) : null;
        return problem ?? (isNew && table.FindConflict is { } check
            ? await check(session, owner, row).ConfigureAwait(false) : null);
    }

    private ValueTask<string?> ReplaceIdAsync(IReadOnlyList<SavedRow> wanted) =>
        wanted is [var row] && SavedIds.Of(row) is { } id
            ? SavedIds.TakeAsync(session, owner, id, options) : new("a permanent id cannot be removed");

    private async ValueTask<string?> ReplaceColumnsAsync(
        CopiedTable copied, IReadOnlyList<SavedRow> old, IReadOnlyList<SavedRow> wanted)
    {
        var named = wanted.Count > 0 ? wanted[0] : old[0];
        var columns = copied.Columns.Where(column => copied.Table.IsIndivisible || named.ContainsKey(column.Name));
        return await UpdateAsync(copied, named, columns, wanted.Count > 0 ? named : []).ConfigureAwait(false) == 0
            && wanted.Count > 0 ? NoParent : null;
    }

    /// <summary>A changed row is updated, so that it keeps its id and all that refers to it.</summary>
    private async ValueTask<string?> ReplaceRowsAsync(
        CopiedTable copied, IReadOnlyList<SavedRow> old, IReadOnlyList<SavedRow> wanted)
    {
        foreach (var row in old.ExceptBy(wanted.Select(copied.KeyOf), copied.KeyOf))
        {
            var (where, keys) = await LocateAsync(copied, row).ConfigureAwait(false);
            foreach (var (table, column) in copied.Table.LoginRows)
            {
                _ = await session.RunAsync(
                    $"DELETE FROM {table} WHERE {column} IN (SELECT -id FROM {copied.Table.Name} WHERE {where})", keys)
                    .ConfigureAwait(false);
            }

            _ = await session.RunAsync($"DELETE FROM {copied.Table.Name} WHERE {where}", keys).ConfigureAwait(false);
        }

        var present = old.Select(copied.KeyOf).ToHashSet();
        foreach (var row in wanted)
        {
            if (present.Contains(copied.KeyOf(row)))
            {
                _ = await UpdateAsync(copied, row, copied.Columns, row).ConfigureAwait(false);
            }
            else if (await new SettingsWriter(session, owner, options, null).InsertAsync(copied, row)
                .ConfigureAwait(false) is { } problem)
            {
                return problem;
            }
        }

        return null;
    }

    /// <summary>A counter ends above both values. App passwords are numbered by it, and caches compare it.</summary>
    private async ValueTask<int> UpdateAsync(
        CopiedTable copied, SavedRow row, IEnumerable<DeclaredColumn> columns, SavedRow values)
    {
        var (where, keys) = await LocateAsync(copied, row).ConfigureAwait(false);
        var (parameters, sets) = (keys.ToList(), new List<string>());
        foreach (var column in columns.Where(static column => !column.IsKey))
        {
            var (name, value) = (column.Name, "NULL");
            if ((values.GetValueOrDefault(name) ?? (column.Default is { } preset ? Invariant($"{preset}") : null))
                is { } text)
            {
                parameters.Add(await options.ValueOfAsync(session, column, text).ConfigureAwait(false));
                value = Invariant($"${parameters.Count}");
            }

            sets.Add(column.IsCounter
                ? $"{name} = 1 + CASE WHEN {name} > {value} THEN {name} ELSE {value} END" : $"{name} = {value}");
        }

        return sets.Count == 0 ? 0 : await session.RunAsync(
            $"UPDATE {copied.Table.Name} SET {string.Join(", ", sets)} WHERE {where}", [.. parameters])
            .ConfigureAwait(false);
    }

    private async ValueTask<(string Where, object?[] Keys)> LocateAsync(CopiedTable copied, SavedRow row)
    {
        var (where, keys) = (copied.Table.Where, new List<object?> { owner.ValueIn(copied.Table) });
        foreach (var key in copied.Keys)
        {
            keys.Add(key.IdOfName is { } query
                ? await session.NumberAsync(query, owner.Id, row[key.Name]).ConfigureAwait(false)
                    ?? SettingsOwner.Absent
                : options.ValueOf(key, row[key.Name]));
            where += Invariant($" AND {key.Name} = ${keys.Count}");
        }

        return (where, [.. keys]);
    }

    /// <summary>An alias takes two tables. Its own row stays while a group has the address.</summary>
    private async ValueTask<string?> ReplaceAliasAsync(CopiedTable copied, string key, IReadOnlyList<SavedRow> targets)
    {
        const string OfName = "WHERE domain = $1 AND folded = $2";
        var isForwarding = owner.Kind == OwnerKind.User;
        var users = await session.ListAsync(
            $"SELECT domain, local_part FROM account {(isForwarding ? "WHERE id = $1 AND domain > 0" : OfName)}",
            static row => (row.Number(0), row.Text(1)), isForwarding ? [owner.Id] : [owner.Id, Folded.LocalPart(key)])
            .ConfigureAwait(false);
        if (users.IsEmpty == isForwarding)
        {
            return isForwarding ? NoParent : "a user has the address";
        }

        var (domain, name) = isForwarding ? users[0] : (owner.Id, key);
        object?[] address = [domain, Folded.LocalPart(name)];
        _ = await session.RunAsync($"DELETE FROM alias_target {OfName}", address).ConfigureAwait(false);
        _ = await session.RunAsync(
            targets.Count == 0 ? $"DELETE FROM alias {OfName} AND NOT EXISTS (SELECT 1 FROM group_address {OfName})"
                : "INSERT INTO alias (domain, folded, local_part) VALUES ($1, $2, $3) "
                    + "ON CONFLICT (domain, folded) DO UPDATE SET local_part = excluded.local_part",
            targets.Count == 0 ? address : [.. address, name]).ConfigureAwait(false);
        _ = await session.RunEachAsync(
            "INSERT INTO alias_target (domain, folded, position, target) VALUES ($1, $2, $3, $4)",
            targets.Select(object?[] (row) =>
                [.. address, options.ValueOf(copied.Keys[^1], row["position"]), row["target"]])).ConfigureAwait(false);
        return null;
    }
}
