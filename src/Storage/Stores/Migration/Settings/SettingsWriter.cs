using System.Globalization;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Terms;
using static System.FormattableString;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <param name="Check">Applies the rules of the operations to a row. Returns what is wrong with it, or null.</param>
internal sealed record WriteOptions(
    Authority Authority, bool IsDryRun, SecretProtector Secrets, Func<DeclaredTable, SavedRow, string?> Check)
{
    public bool IsRestore { get; init; }

    /// <summary>The restore has added the tenant, so nobody has taken a right away in it since.</summary>
    public bool IsTenantNew { get; init; }

    /// <summary>The tenant has domains that are not in the export.</summary>
    public bool HasOtherDomains { get; init; }

    /// <summary>Returns a saved value as the session must store it.</summary>
    public async ValueTask<object?> ValueOfAsync(ISqlSession session, DeclaredColumn column, string text)
    {
        if (column.Credential is not { } credential)
        {
            return ValueOf(column, text);
        }

        var writer = await CredentialWriter.OpenAsync(session).ConfigureAwait(false);
        return credential.IsText
            ? writer.Text(credential, text) : writer.Bytes(credential, Convert.FromBase64String(text));
    }

    /// <summary>Returns a saved value other than a credential as the store takes it.</summary>
    public object ValueOf(DeclaredColumn column, string text) => column switch
    {
        { IsBoolean: true } => text != "0",
        { Type: ColumnType.Number } => long.Parse(text, CultureInfo.InvariantCulture),
        { Encryption: { } secret } => Secrets.Protect(secret, Convert.FromBase64String(text)),
        { Type: ColumnType.Bytes } => Convert.FromBase64String(text),
        _ => text,
    };
}

/// <summary>
/// Adds the saved settings that one owner lacks, inside a directory transaction, and never replaces a value. The saved
/// rows are untrusted: all names in the SQL come from the declarations, and the owner's id comes from the caller.
/// </summary>
/// <param name="gate">Null for a restore, which writes only to the owners that it adds.</param>
internal sealed class SettingsWriter(ISqlSession session, SettingsOwner owner, WriteOptions options, ImportGate? gate)
{
    public const string Kept = "the present value differs, and is kept";

    private readonly List<SettingNote> _notes = [];

    private string NoSecrets => options.IsRestore
        ? "this store's key does not decrypt the saved secrets, so set them again"
        : "the secrets are missing, so set them again or use --with-secrets";

    public async ValueTask<SettingNote[]> WriteAsync(SavedSettings settings)
    {
        NoteUnknown(settings);
        foreach (var copied in CopiedTable.Of(owner.Kind))
        {
            if (!settings.TryGetValue(copied.Table.Name, out var rows))
            {
                continue;
            }

            if (owner.Kind == OwnerKind.Tenant && options.HasOtherDomains && copied.Table.Import != ImportScope.Group)
            {
                if (rows is not [{ Count: 1 } only] || SavedIds.Of(only) is null)
                {
                    Note("all settings except groups", "they would also affect the tenant's other domains");
                }

                continue;
            }

            if (copied.Table.Transfer == Transfer.Rows)
            {
                await AddRowsAsync(copied, rows).ConfigureAwait(false);
                continue;
            }

            foreach (var row in rows)
            {
                await TakeIdAsync(copied, row).ConfigureAwait(false);
                await FillAsync(copied, row).ConfigureAwait(false);
            }
        }

        return [.. _notes.Distinct()];
    }

    private static bool Differs(DeclaredColumn column, SavedRow saved, SavedRow present) =>
        column is { IsCounter: false, Encryption: null, IsPermanentId: false }
        && saved.TryGetValue(column.Name, out var value) && present.GetValueOrDefault(column.Name) != value;

    private void Note(string setting, string? problem) => _notes.Add(new(owner.Name, setting, problem));

    private void NoteUnknown(SavedSettings settings)
    {
        foreach (var (name, rows) in settings)
        {
            var parts = CopiedTable.Of(owner.Kind).Where(copied => copied.Table.Name == name).ToList();
            var known = parts.SelectMany(static part => part.Columns).Select(static column => column.Name);
            foreach (var unknown in parts.Count == 0 ? [name] : rows.SelectMany(static row => row.Keys)
                .Except(known.Append(SavedRow.Withheld)).Select(column => $"{name}.{column}"))
            {
                Note(unknown, "this version does not import it");
            }
        }
    }

    private string? FindProblem(CopiedTable copied, SavedRow row) =>
        options.IsRestore && copied.Table.NotRestoredBecause is { } reason
            && !(options.IsTenantNew && copied.Table.IsRestoredWithTenant) ? reason
        : Array.Exists(copied.WithheldIn(row), static column => !column.IsOptional) ? NoSecrets
        : copied.FindInvalid(row) is { } invalid ? $"the value of \"{invalid}\" is not valid"
        : options is { HasOtherDomains: true, Authority: < Authority.Trusted }
            && copied.Table.NamesTenant?.Invoke(row) == true
            ? "the tenant has other domains, whose users it may include, so it is imported only with --trust"
        : copied.Table.AuthorityOf(row) <= options.Authority ? options.Check(copied.Table, row)
        : options.Authority == Authority.Tenant ? "only the host may import it"
        : "it is imported only with --trust";

    private async ValueTask AddRowsAsync(CopiedTable copied, List<SavedRow> rows)
    {
        var table = copied.Table;
        var present = (await SettingsReader.ListAsync(session, copied, null, table.Where, [owner.ValueIn(table)])
            .ConfigureAwait(false)).DistinctBy(copied.KeyOf).ToDictionary(copied.KeyOf);
        var before = present.Count;
        if (table.IsIndivisible && rows.Exists(
            row => before > 0 ? !present.ContainsKey(copied.KeyOf(row)) : row.ContainsKey(SavedRow.Withheld)))
        {
            Note(copied.Feature, before > 0 ? Kept : NoSecrets);
            return;
        }

        foreach (var row in rows)
        {
            if (present.TryGetValue(copied.KeyOf(row), out var there))
            {
                var clash = await RecordPresentAsync(copied, row).ConfigureAwait(false);
                if (clash is not null || Array.Exists(copied.Columns, column => Differs(column, row, there)))
                {
                    Note(copied.Describe(row), clash ?? Kept);
                }

                foreach (var column in copied.Columns.Where(column =>
                    column.Encryption is not null && row.ContainsKey(column.Name) && !there.ContainsKey(column.Name)))
                {
                    Note($"{copied.Feature} ({column.Name})", "the entry exists without this secret, so set it again");
                }
            }
            else if ((FindProblem(copied, row) ?? (present.Count >= table.RowsMax
                ? Invariant($"the limit of {table.RowsMax} entries is reached")
                : await InsertAsync(copied, row).ConfigureAwait(false))) is { } problem)
            {
                Note(copied.Describe(row), problem);
            }
            else
            {
                present[copied.KeyOf(row)] = row;
                await RecordAddedAsync(copied, row).ConfigureAwait(false);
                Note(table.AuthorityOf(row) == Authority.Trusted ? copied.Describe(row) : copied.Feature, null);
                Array.ForEach(copied.WithheldIn(row), column => Note($"{copied.Feature} ({column.Name})", NoSecrets));
            }
        }

        if (present.Count > before && !options.IsDryRun && table.AfterCopy is { } update)
        {
            _ = await session.RunAsync(update, owner.Id).ConfigureAwait(false);
        }
    }

    /// <returns>Why the row was not added, or null.</returns>
    public async ValueTask<string?> InsertAsync(CopiedTable copied, SavedRow row)
    {
        var table = copied.Table;
        var obstacle = table.FindObstacle is { } find ? await find(session, row).ConfigureAwait(false) : null;
        obstacle ??= table.FindConflict is { } check ? await check(session, owner, row).ConfigureAwait(false) : null;
        obstacle ??= await FindObstacleAsync(copied, row).ConfigureAwait(false);
        if (obstacle is not null || options.IsDryRun)
        {
            return obstacle;
        }

        var values = new Dictionary<string, object?> { [table.OwnerColumn] = owner.ValueIn(table) };
        foreach (var column in table.Columns)
        {
            if (column.NewValue is { } create)
            {
                values[column.Name] = create();
            }
            else if (column.Reason is null && row.TryGetValue(column.Name, out var text) && !(column.IsPermanentId
                && await SavedIds.IsTakenAsync(session, table.Name, owner.Id, row).ConfigureAwait(false)))
            {
                values[column.Name] = column.IdOfName is { } query
                    ? await session.NumberAsync(query, owner.Id, text).ConfigureAwait(false)
                    : await options.ValueOfAsync(session, column, text).ConfigureAwait(false);
            }
        }

        var parameters = string.Join(", ", Enumerable.Range(1, values.Count).Select(static n => Invariant($"${n}")));
        return values.ContainsValue(null) ? "the entry that it belongs to is missing"
            : await session.RunAsync(
                $"INSERT INTO {table.Name} ({string.Join(", ", values.Keys)}) VALUES ({parameters}) "
                + "ON CONFLICT DO NOTHING", [.. values.Values]).ConfigureAwait(false) == 0
                ? "its name or its secret is already in use"
                : null;
    }

    /// <summary>The permanent id is the one value that is replaced, because a new owner has drawn one.</summary>
    private async ValueTask TakeIdAsync(CopiedTable copied, SavedRow row)
    {
        if (copied.Columns is not [{ IsPermanentId: true }, ..] || SavedIds.Of(row) is not { } id
            || copied.Table.AuthorityOf(row) > options.Authority
            || id == await session.NumberAsync(
                $"SELECT coalesce(permanent_id, id) FROM {copied.Table.Name} WHERE id = $1", owner.Id)
                .ConfigureAwait(false))
        {
            return;
        }

        var isKept = await FindObstacleAsync(copied, row).ConfigureAwait(false) is not null
            || (owner.Kind == OwnerKind.User
                ? await SavedIds.IsNamesakeAsync(session, owner.Id, row).ConfigureAwait(false)
                : await session.NumberAsync("SELECT tenant FROM login_provider WHERE tenant = $1", owner.Id)
                    .ConfigureAwait(false) is not null);
        var hasLeft = !isKept && await SavedIds.WasDeactivatedAsync(session, owner, id).ConfigureAwait(false);
        if ((isKept ? Kept : await SavedIds.TakeAsync(session, owner, id, options).ConfigureAwait(false)) is { } why)
        {
            Note("permanent id", why);
        }
        else if (hasLeft && !options.IsDryRun)
        {
            _ = await SuspensionStore.SetAsync(session, owner.Id, Party.Provider, true).ConfigureAwait(false);
            Note("the later deactivation by SCIM", null);
        }
    }

    private async ValueTask FillAsync(CopiedTable copied, SavedRow row)
    {
        var (table, withheld) = (copied.Table, copied.WithheldIn(row));
        var saved = Array.FindAll(
            copied.Columns, column => column is { IsKey: false, IsPermanentId: false } && row.ContainsKey(column.Name));
        if (saved.Length + withheld.Length == 0)
        {
            return;
        }

        if (copied.FindInvalid(row) is not null)
        {
            Note(copied.Describe(row), FindProblem(copied, row));
            return;
        }

        object[] keys = [owner.ValueIn(table), .. copied.Keys.Select(key => options.ValueOf(key, row[key.Name]))];
        var where = table.Where
            + string.Concat(copied.Keys.Select(static (key, index) => Invariant($" AND {key.Name} = ${index + 2}")));
        var found = await SettingsReader.ListAsync(session, copied, null, where, keys).ConfigureAwait(false);
        var present = found.FirstOrDefault(one => gate is null || table.IsPlaceholder?.Invoke(one, row) != true) ?? [];
        if (Array.Exists(withheld, column => !column.IsCounter && !present.ContainsKey(column.Name)))
        {
            Note(copied.Feature, NoSecrets);
            return;
        }

        if ((found.IsEmpty && !options.IsDryRun) || Array.Exists(saved, column => Differs(column, row, present)
            && (present.ContainsKey(column.Name) || (table.IsIndivisible && HasOtherValues()))))
        {
            Note(copied.Describe(row), Kept);
            if (table.IsIndivisible || found.IsEmpty)
            {
                return;
            }
        }

        var missing = await AdmitAsync(
            copied, row, Array.FindAll(saved, column => column.IsCounter || !present.ContainsKey(column.Name)))
            .ConfigureAwait(false);
        if (missing.Count > 0 && !options.IsDryRun)
        {
            var sets = missing.Select((column, index) => $"{column.Name} = "
                + (column.IsCounter ? $"{column.Name} + " : "") + Invariant($"${keys.Length + index + 1}"));
            List<object?> values = [.. keys];
            foreach (var column in missing)
            {
                values.Add(await options.ValueOfAsync(session, column, row[column.Name]).ConfigureAwait(false));
            }

            _ = await session.RunAsync($"UPDATE {table.Name} SET {string.Join(", ", sets)} WHERE {where}", [.. values])
                .ConfigureAwait(false);
        }

        bool HasOtherValues() => Array.Exists(copied.Columns, column => Differs(column, present, row));
    }

    /// <summary>Returns those of a row's missing columns that may be set, and writes the notes.</summary>
    private async ValueTask<List<DeclaredColumn>> AdmitAsync(CopiedTable copied, SavedRow row, DeclaredColumn[] missing)
    {
        if (Array.Exists(missing, static column => !column.IsCounter)
            && (FindProblem(copied, row)
                ?? (copied.Table.FindObstacle is { } find ? await find(session, row).ConfigureAwait(false) : null)
                ?? await FindObstacleAsync(copied, row).ConfigureAwait(false)) is { } problem)
        {
            Note(copied.Feature, problem);
            return [];
        }

        await RecordAddedAsync(copied, row).ConfigureAwait(false);
        List<DeclaredColumn> admitted = [];
        foreach (var column in missing)
        {
            if (gate is null || !column.IsRight || await gate.TakeRightAsync(owner, column.Name).ConfigureAwait(false))
            {
                admitted.Add(column);
            }
            else
            {
                Note($"{copied.Feature} ({column.Name})", ImportGate.Withdrawn);
            }
        }

        if (admitted.TrueForAll(static column => column.IsCounter))
        {
            return [];
        }

        Note(copied.Feature, null);
        return admitted;
    }

    private async ValueTask<string?> FindObstacleAsync(CopiedTable copied, SavedRow row) => gate is null ? null
        : await gate.FindObstacleAsync(owner, copied, row, options.HasOtherDomains).ConfigureAwait(false);

    private async ValueTask<string?> RecordPresentAsync(CopiedTable copied, SavedRow row) => gate is null ? null
        : await gate.RecordPresentAsync(owner, copied, row, options.HasOtherDomains).ConfigureAwait(false);

    private Task RecordAddedAsync(CopiedTable copied, SavedRow row) =>
        gate is null ? Task.CompletedTask : gate.RecordAddedAsync(owner, copied, row).AsTask();
}
