using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Storage.Backups;

/// <summary>
/// Reads one tenant or mailbox from a SQLite backup file or a copy of a PostgreSQL database, of this or an earlier
/// version. It never writes. Every read throws <see cref="StoreUnavailableException"/> if the backup is damaged.
/// </summary>
internal sealed class BackupReader : IAsyncDisposable
{
    private const long UsersPerPage = 500;

    /// <summary>An alias can have a thousand targets.</summary>
    private const int AliasesPerItem = 50;

    private const string ListAliases =
        "SELECT l.local_part, t.target FROM (SELECT folded, local_part FROM alias x WHERE domain = $1 AND folded > $2 "
        + "AND EXISTS (SELECT 1 FROM alias_target y WHERE y.domain = $1 AND y.folded = x.folded) "
        + "AND NOT EXISTS (SELECT 1 FROM account a WHERE a.domain = $1 AND a.folded = x.folded) ORDER BY folded "
        + "LIMIT $3) l JOIN alias_target t ON t.domain = $1 AND t.folded = l.folded ORDER BY l.folded, t.position";

    private readonly StoreInspection _backup;
    private readonly BackupSchema _schema;

    private BackupReader(StoreInspection backup, BackupSchema schema) => (_backup, _schema) = (backup, schema);

    /// <exception cref="StoreOpenException">The file is missing, or is not a backup that can be read.</exception>
    public static Task<BackupReader> OpenFileAsync(string file, CancellationToken cancellationToken) => OpenAsync(
        SqliteInspection.OpenFile(Path.GetFullPath(file))
            ?? throw new StoreOpenException($"There is no file {Path.GetFullPath(file)}."),
        cancellationToken);

    /// <exception cref="StoreOpenException">
    /// The database cannot be reached, or is not a copy that can be read.
    /// </exception>
    public static async Task<BackupReader> OpenDatabaseAsync(
        string connectionString, TimeProvider time, CancellationToken cancellationToken) => await OpenAsync(
        await PostgresInspection.OpenAsync(connectionString, "", "", time, cancellationToken).ConfigureAwait(false),
        cancellationToken).ConfigureAwait(false);

    /// <summary>Makes the reader decrypt passwords and other secrets, for a store with another data key.</summary>
    /// <exception cref="StoreOpenException">The file does not hold the backup's master key.</exception>
    public async Task UseKeyAsync(string file, CancellationToken cancellationToken)
    {
        var master = MasterKey.Read(file);
        if (_schema.Has("data_key.id") && await _backup.ReadAsync(DataKeyStore.ReadAsync, cancellationToken)
            .ConfigureAwait(false) is { IsActive: true } state)
        {
            _backup.Secrets.Use(
                state.Unwrap(master) ?? throw new StoreOpenException(
                    $"It needs the master key {state.MasterKeyIds}, but {file} contains the key {master.Id}."),
                encrypts: false);
        }
    }

    /// <summary>Returns null if the backup has no such tenant.</summary>
    public async Task<BackupSelection?> FindTenantAsync(string name, CancellationToken cancellationToken) =>
        await ListAsync("SELECT id FROM tenant WHERE folded = $1", Id, cancellationToken, Folded.Tenant(name))
            .ConfigureAwait(false) is [var tenant]
            ? new(await StartAsync(tenant, null, "tenant", tenant, cancellationToken).ConfigureAwait(false), 0, 0)
            : null;

    /// <summary>Returns null if the backup has no such user.</summary>
    public async Task<BackupSelection?> FindMailboxAsync(
        string localPart, string domain, CancellationToken cancellationToken) => await ListAsync(
            "SELECT d.tenant, d.id, a.id, a.local_part || '@' || d.name FROM domain d "
            + "JOIN account a ON a.domain = d.id "
            + "WHERE d.folded IN ($1, $2) AND a.folded = $3 ORDER BY d.folded <> $1",
            static row => (Tenant: row.Number(0), Domain: row.Number(1), Id: row.Number(2), Address: row.Text(3)),
            cancellationToken, Folded.Domain(domain), ImportPlan.OtherForm(domain), Folded.LocalPart(localPart))
            .ConfigureAwait(false) is [var user, ..]
        ? new(
            await StartAsync(user.Tenant, user.Address, "id", user.Id, cancellationToken).ConfigureAwait(false),
            user.Domain, user.Id)
        : null;

    /// <summary>Limits a selection to a folder and its subfolders. Returns null if no selected user has one.</summary>
    public async Task<BackupSelection?> LimitAsync(
        BackupSelection selection, string folder, CancellationToken cancellationToken)
    {
        var start = selection.Start with { Folder = FolderName.Normalize(folder) };
        var isWhole = start.Mailbox is null;
        var select = $"""
            SELECT count(*),
                CAST(coalesce(sum((SELECT count(*) FROM message m WHERE m.mailbox = f.mailbox AND m.folder = f.id)), 0)
                    AS bigint)
            FROM account a JOIN folder f ON f.mailbox = a.id
            WHERE a.{(isWhole ? "tenant" : "id")} = $1 AND substr(f.name || '/', 1, length($2)) = $2
            """;
        var totals = await ListAsync(
            select, static row => (Folders: row.Number(0), Messages: row.Number(1)), cancellationToken,
            isWhole ? start.Tenant.Id : selection.Account, $"{start.Folder}/").ConfigureAwait(false);
        return totals[0].Folders == 0 ? null : selection with { Start = start with { Messages = totals[0].Messages } };
    }

    public async IAsyncEnumerable<BackupEntry> ReadAsync(
        BackupSelection selection, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var mailboxes = new BackupMailboxes(_backup, _schema, selection.Start);
        var isWhole = selection.Start.Mailbox is null;
        yield return new(new(Start: selection.Start));
        foreach (var owner in await ListAsync(
            $"SELECT id, name FROM domain WHERE {(isWhole ? "tenant" : "id")} = $1 ORDER BY id",
            static row => new SettingsOwner(OwnerKind.Domain, row.Number(0), row.Text(1)),
            cancellationToken, isWhole ? selection.Start.Tenant.Id : selection.Domain).ConfigureAwait(false))
        {
            var domain = new SavedDomain(
                owner.Id, owner.Name, await ReadSettingsAsync(owner, cancellationToken).ConfigureAwait(false));
            yield return new(new(Domain: domain));
            for (var after = ""; after is not null;)
            {
                var users =
                    await ListUsersAsync(domain, selection.Account, after, cancellationToken).ConfigureAwait(false);
                foreach (var user in users)
                {
                    await foreach (var entry in mailboxes.ReadAsync(domain, user, cancellationToken)
                        .ConfigureAwait(false))
                    {
                        Decrypt(OwnerKind.User, entry.Item.User?.Settings);
                        yield return entry;
                    }
                }

                after = users.Length == UsersPerPage ? Folded.LocalPart(users[^1].LocalPart) : null;
            }

            for (var after = ""; isWhole
                && await ListAliasesAsync(domain, after, cancellationToken).ConfigureAwait(false)
                is [.., var last] aliases; after = Folded.LocalPart(last.LocalPart))
            {
                yield return new(new(Aliases: aliases));
            }
        }
    }

    public ValueTask DisposeAsync() => _backup.DisposeAsync();

    private static async Task<BackupReader> OpenAsync(StoreInspection backup, CancellationToken cancellationToken)
    {
        try
        {
            return backup.Version == 0 ? throw new StoreOpenException($"{backup.Description} is empty.")
                : backup.Version > backup.NewestVersion ? throw new StoreOpenException(
                    $"{backup.Description} comes from a newer version of MailCluster. Use that version to read it.")
                : new(backup, await BackupSchema.ReadAsync(backup, cancellationToken).ConfigureAwait(false));
        }
        catch
        {
            await backup.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private static long Id(ISqlRow row) => row.Number(0);

    private async ValueTask<SavedSettings> ReadSettingsAsync(SettingsOwner owner, CancellationToken cancellationToken)
    {
        var settings = await _backup.ReadAsync(
            session => SettingsReader.ReadAsync(session, owner, _schema), cancellationToken).ConfigureAwait(false);
        Decrypt(owner.Kind, settings);
        return settings;
    }

    /// <summary>Without the backup's key, the secrets stay encrypted, and the node tries its own key.</summary>
    private void Decrypt(OwnerKind owner, SavedSettings? settings)
    {
        if (_backup.Secrets.HasKey)
        {
            settings?.Decrypt(owner, _backup.Secrets);
        }
    }

    private async ValueTask<BackupKey?> FindPasswordKeyAsync(ISqlSession session) =>
        !_backup.Secrets.HasKey && _schema.Has("data_key.password_key") && await session.FindAsync(
            "SELECT password_key FROM data_key WHERE password_state <> 0", static row => row.Text(0))
            .ConfigureAwait(false) is { } id
            ? new(id, (await DataKeyStore.ReadAsync(session).ConfigureAwait(false)).MasterKeyIds) : null;

    /// <param name="column">The column of the table "account" whose value selects the accounts to count.</param>
    private async Task<BackupStart> StartAsync(
        long tenant, string? mailbox, string column, long value, CancellationToken cancellationToken)
    {
        var count = _schema.Has("folder.messages")
            ? "CAST(coalesce(sum(m.messages), 0) AS bigint) FROM account a JOIN folder m"
            : "count(*) FROM account a JOIN message m";
        var history = _schema.Has("history.id") ? "(SELECT id FROM history ORDER BY number DESC LIMIT 1)" : "''";
        var scripts = await _backup.ReadAsync(
            session => SavedScripts.ReadAsync(session, _schema, SieveOwner.Of(new TenantId(tenant))), cancellationToken)
            .ConfigureAwait(false);
        var settings =
            await ReadSettingsAsync(new(OwnerKind.Tenant, tenant, ""), cancellationToken).ConfigureAwait(false);
        var key = await _backup.ReadAsync(FindPasswordKeyAsync, cancellationToken).ConfigureAwait(false);
        return (await ListAsync(
            $"SELECT {history}, (SELECT next FROM id_block WHERE kind = 'account'), "
            + $"(SELECT {count} ON m.mailbox = a.id WHERE a.{column} = $2), name FROM tenant WHERE id = $1",
            row => new BackupStart(
                row.Text(0), row.Number(1), new(tenant, row.Text(3), settings, scripts), mailbox, row.Number(2)),
            cancellationToken, tenant, value).ConfigureAwait(false))[0] with { PasswordKey = key };
    }

    /// <param name="only">The id of the one account to list, or 0 for all.</param>
    private ValueTask<ImmutableArray<SavedUser>> ListUsersAsync(
        SavedDomain domain, long only, string after, CancellationToken cancellationToken) => ListAsync(
        "SELECT id, local_part, CAST(suspended AS integer) FROM account "
        + $"WHERE {(only == 0 ? "domain" : "id")} = $1 AND folded > $2 ORDER BY folded LIMIT $3",
        static row => new SavedUser(row.Number(0), row.Text(1), row.Number(2) != 0, []), cancellationToken,
        only == 0 ? domain.Id : only, after, UsersPerPage);

    /// <summary>Leaves out the forwarding of users, which is restored only together with its user.</summary>
    private ValueTask<SavedAlias[]> ListAliasesAsync(
        SavedDomain domain, string after, CancellationToken cancellationToken) => _backup.ReadAsync<SavedAlias[]>(
        async session =>
        {
            var rows = await session.ListAsync(
                ListAliases, static row => (Name: row.Text(0), Target: row.Text(1)), domain.Id, after,
                (long)AliasesPerItem).ConfigureAwait(false);
            List<SavedAlias> aliases = [];
            foreach (var alias in rows.GroupBy(static row => row.Name, static row => row.Target))
            {
                aliases.Add(
                    new(alias.Key, await SavedTargets.IdentifyAsync(session, domain, alias).ConfigureAwait(false)));
            }

            return [.. aliases];
        },
        cancellationToken);

    private ValueTask<ImmutableArray<T>> ListAsync<T>(
        string sql, Func<ISqlRow, T> read, CancellationToken cancellationToken, params object[] values) =>
        _backup.ReadAsync(session => session.ListAsync(sql, read, values), cancellationToken);
}

/// <param name="Domain">The id of the mailbox's domain, or 0 for a whole tenant.</param>
/// <param name="Account">The id of the mailbox, or 0 for a whole tenant.</param>
internal sealed record BackupSelection(BackupStart Start, long Domain, long Account);
