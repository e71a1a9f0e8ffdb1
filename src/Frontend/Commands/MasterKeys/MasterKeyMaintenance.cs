using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Options;
using MailCluster.Storage;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Frontend.Commands.MasterKeys;

/// <summary>Carries out the "master-key" commands on the store of one configuration.</summary>
internal sealed class MasterKeyMaintenance(MailClusterOptions options, Terminal terminal, TimeProvider time)
{
    private bool IsCluster => options.Store.Kind == StoreKind.PostgreSql;

    private string? KeyFile => options.Store.MasterKeyFile;

    public async Task ShowAsync(CancellationToken cancellationToken)
    {
        var (state, _, counts, passwords) = await ReadAsync(cancellationToken);
        terminal.Line(state.Copies.IsEmpty ? "The store has no master key, so its secrets are not encrypted."
            : state.IsActive ? $"The store's secrets are encrypted with the master key {state.MasterKeyIds}."
            : $"The store's secrets will be encrypted once all nodes have the master key {state.MasterKeyIds}.");
        terminal.Table(
            ["Secrets", "Encrypted", "Not encrypted", "Unreadable"],
            [
                .. counts.Select(static count => new[]
                {
                    count.Column.Description, Number(count.Encrypted), Number(count.Plain), Number(count.Unreadable),
                }),
                ["passwords", Number(passwords.Sealed), Number(passwords.Plain), Number(passwords.Unreadable)],
            ],
            "");
        if (StoreEncryption.Check(state, KeyFile).Master is { } master)
        {
            terminal.Line($"{Path.GetFullPath(KeyFile!)} contains the master key {master.Id}.");
        }
    }

    /// <summary>At every step, the key in Store.MasterKeyFile opens the store.</summary>
    public async Task RotateAsync(CancellationToken cancellationToken)
    {
        if (IsCluster)
        {
            throw new CommandException(ExitCode.Refused,
                "In a cluster, every node needs the new key before the old one is retired. Run \"master-key create "
                + "FILE\" and \"master-key add FILE\", give the file to every node, and run \"master-key retire\".");
        }

        var (old, key) = await UnlockAsync(cancellationToken);
        var file = new FileInfo(KeyFile!).ResolveLinkTarget(returnFinalTarget: true)?.FullName
            ?? Path.GetFullPath(KeyFile!);
        var (staged, keptAs) = ($"{file}.{Path.GetRandomFileName()}", $"{file}.{old.Id}");
        var master = MasterKeyFiles.Create(staged);
        try
        {
            await AddCopyAsync(key, master, cancellationToken);
            await MasterKeyFiles.ReplaceAsync(file, staged, keptAs);
        }
        finally
        {
            File.Delete(staged);
        }

        _ = await RetireOthersAsync(master, CancellationToken.None);
        terminal.Line($"{file} now contains the master key {master.Id}. {MasterKeyFiles.KeepACopy}");
        terminal.Line($"Earlier backups still need the old key, which is now in {keptAs}. Move it to a safe place.");
    }

    public async Task AddAsync(string file, CancellationToken cancellationToken)
    {
        var master = MasterKey.Read(file);
        await AddCopyAsync((await UnlockAsync(cancellationToken)).Data, master, cancellationToken);
        terminal.Line(
            $"The master key {master.Id} opens the store too. Put it into Store.MasterKeyFile on every node, and then "
            + "run \"mailcluster master-key retire\". Running nodes need no restart.");
    }

    public async Task RetireAsync(CancellationToken cancellationToken)
    {
        var (master, _) = await UnlockAsync(cancellationToken);
        var retired = await RetireOthersAsync(master, cancellationToken);
        terminal.Line($"Only the master key {master.Id} opens the store.");
        if (retired > 0)
        {
            terminal.Line("Keep the retired key for as long as you keep earlier backups, which still need it.");
        }
    }

    public async Task DiscardAsync(
        bool isConfirmed, bool losesMail, bool losesPasswords, CancellationToken cancellationToken)
    {
        var (state, key, counts, passwords) = await ReadAsync(cancellationToken);
        var lost = counts.Where(static count => count.Unreadable > 0).ToList();
        if (lost.Count + passwords.Unreadable == 0 && (key is not null || state.Copies.IsEmpty))
        {
            terminal.Line("Every secret in the store can be read, so nothing was discarded.");
            return;
        }

        if (Path.Exists(KeyFile) && TryReadKey() is null)
        {
            // A file with the wrong permissions or a typing error may still hold the right key.
            throw new CommandException(ExitCode.Refused,
                $"{KeyFile} cannot be read as a key, so nothing was discarded. \"mailcluster master-key status\" shows "
                + "why. If the file cannot be repaired, move it away and run this command again.");
        }

        terminal.Line(key is null
            ? $"The store needs the master key {state.MasterKeyIds}, which is not in Store.MasterKeyFile."
            : "Some secrets were encrypted by another store.");
        lost.ForEach(count => terminal.Line(
            $"Unreadable {count.Column.Description}: {Number(count.Unreadable)}. {count.Column.AfterDiscard}"));
        if (passwords.Unreadable > 0)
        {
            terminal.Line(
                $"Unreadable passwords: {Number(passwords.Unreadable)}. These users and administrators cannot log in "
                + "until they get new passwords and app passwords. The admin token still works.");
            if (!losesPasswords)
            {
                throw new CommandException(
                    ExitCode.Refused, "Nothing was changed. If the key cannot be found, add --lose-passwords.");
            }
        }

        if (!isConfirmed && !(terminal.IsInteractive && terminal.Confirm("Delete these secrets for good?")))
        {
            throw new CommandException(ExitCode.Refused, "Nothing was changed. To delete them, add --yes.");
        }

        _ = await ChangeAsync(
            "discard", "unreadable secrets", session => DiscardAsync(session, key, losesMail), cancellationToken);
        terminal.Line(losesMail && key is null
            ? "The unreadable secrets were discarded. Sealed messages now show a notice that they are lost."
            : passwords.Unreadable > 0 ? "The unreadable secrets were discarded. Mail was not changed."
            : "The unreadable secrets were discarded. Mail and passwords were not changed.");
        if (passwords.Unreadable > 0)
        {
            terminal.Line("Once the nodes run, use \"mailcluster passwords seal\" again, and set new passwords.");
        }

        terminal.Line(KeyFile is null || File.Exists(KeyFile) ? "You can now start the nodes."
            : $"Before you start the nodes, run: mailcluster master-key create {CommandHints.Quote(KeyFile)}");
    }

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    private async ValueTask<int> DiscardAsync(ISqlSession session, DataKey? key, bool losesMail)
    {
        if (key is null && IsCluster && await DataKeyStore.ListLiveNodesAsync(session) is { IsEmpty: false } running)
        {
            throw new StoreOpenException(
                $"These nodes are running: {string.Join(", ", running)}. Copy the key from one of them, or stop every "
                + "node first. Nothing was changed.");
        }

        if (key is null && !losesMail && await BodyRows.HasSealedAsync(session) == 1)
        {
            throw new StoreOpenException(
                "This store has used Store.Objects or Store.SealBodies. Every message that was sealed is lost for good "
                + "without the master key. Nothing was changed. If the key cannot be found, add --lose-mail.");
        }

        await SecretRows.DiscardAsync(session, key);
        return 0;
    }

    private Task<int> AddCopyAsync(DataKey key, MasterKey master, CancellationToken cancellationToken) => ChangeAsync(
        "add", master.Id, session => DataKeyStore.AddCopyAsync(session, key, master, time.GetUtcNow()),
        cancellationToken);

    private Task<int> RetireOthersAsync(MasterKey master, CancellationToken cancellationToken) => ChangeAsync(
        "retire", $"all but {master.Id}", session => DataKeyStore.RetireOthersAsync(session, master),
        cancellationToken);

    private async Task<int> ChangeAsync(
        string verb, string target, Func<ISqlSession, ValueTask<int>> change, CancellationToken cancellationToken)
    {
        using var audit = Caller.Job($"{Environment.UserName} on {options.Node.Name}")
            .Audit($"master-key.{verb}", null, target);
        var audited = AuditScope.Join(change, time);
        return IsCluster
            ? await MaintenanceWriter.OnPostgresAsync(options.Store.ConnectionString, audited, time, cancellationToken)
            : MaintenanceWriter.OnSqlite(options.Node.DataDirectory, audited);
    }

    private async Task<(MasterKey Master, DataKey Data)> UnlockAsync(CancellationToken cancellationToken) =>
        StoreEncryption.Check((await ReadAsync(cancellationToken)).State, KeyFile) is ({ } master, { } data)
            ? (master, data)
            : throw new CommandException(ExitCode.Refused,
                "The store has no master key yet. Set Store.MasterKeyFile, and start the node once.");

    private async Task<Inventory> ReadAsync(CancellationToken cancellationToken)
    {
        await using StoreInspection? store = IsCluster
            ? await PostgresInspection.OpenAsync(
                options.Store.ConnectionString, options.Node.Name, options.Node.DataDirectory, time, cancellationToken)
            : SqliteInspection.Open(options.Node.DataDirectory);
        if (store is null or { Version: 0 })
        {
            throw new StoreOpenException(
                $"There is no store in {store?.Description ?? Path.GetFullPath(options.Node.DataDirectory)}.");
        }

        if (store.Version != store.NewestVersion)
        {
            throw new StoreOpenException(
                $"The store's schema has version {store.Version}, and this program uses {store.NewestVersion}. Use "
                + "the same version of MailCluster as the nodes, or start an upgraded node once.");
        }

        var state = await store.ReadAsync(DataKeyStore.ReadAsync, cancellationToken);
        var key = state.Unwrap(TryReadKey());
        return new(
            state, key, await store.ReadAsync(session => SecretRows.CountAsync(session, key), cancellationToken),
            await store.ReadAsync(session => CredentialTable.CountAsync(session, key), cancellationToken));
    }

    private MasterKey? TryReadKey()
    {
        try
        {
            return KeyFile is null ? null : MasterKey.Read(KeyFile);
        }
        catch (StoreOpenException)
        {
            return null;
        }
    }

    private sealed record Inventory(
        DataKeyState State, DataKey? Key, IReadOnlyList<SecretCount> Counts, PasswordCount Passwords);
}
