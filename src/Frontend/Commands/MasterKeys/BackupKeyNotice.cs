using MailCluster.Admin.Commands;
using MailCluster.Storage;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Secrets;

namespace MailCluster.Frontend.Commands.MasterKeys;

/// <summary>Tells the user of "backup" and "restore" which master key the SQLite store in a directory needs.</summary>
internal static class BackupKeyNotice
{
    public static async Task AfterBackupAsync(Terminal terminal, string dataDirectory)
    {
        if (await ReadAsync(dataDirectory) is { IsActive: true } state)
        {
            terminal.Line(
                $"The backup's secrets are encrypted with the master key {state.MasterKeyIds}, which is not part of "
                + "the backup. A restore needs that key in Store.MasterKeyFile.");
        }
    }

    /// <returns>A sentence that says whether the node can start with the configured key.</returns>
    public static async Task<string> AfterRestoreAsync(string dataDirectory, string? keyFile)
    {
        const string Ready = "You can now start the node.";
        if (await ReadAsync(dataDirectory) is not { IsActive: true } state)
        {
            return Ready;
        }

        try
        {
            return $"Its secrets need the master key {StoreEncryption.Check(state, keyFile).Master!.Id}, which is in "
                + $"{Path.GetFullPath(keyFile!)}. {Ready}";
        }
        catch (StoreOpenException problem)
        {
            return $"The node cannot start yet. {problem.Message}";
        }
    }

    /// <summary>A backup may be made with a new program from a store that has not been migrated yet.</summary>
    private static async Task<DataKeyState> ReadAsync(string dataDirectory)
    {
        await using var store = SqliteInspection.Open(dataDirectory);
        return store is { Version: >= DataKeyStore.FirstSqliteVersion }
            ? await store.ReadAsync(DataKeyStore.ReadAsync, CancellationToken.None) : DataKeyState.None;
    }
}
