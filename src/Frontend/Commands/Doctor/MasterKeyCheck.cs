using MailCluster.Actors.Storage;
using MailCluster.Admin.Commands;
using MailCluster.Storage;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Checks that the master key opens the store, and that the secrets are encrypted.</summary>
internal sealed class MasterKeyCheck(DoctorContext context)
{
    public const string Name = "master-key";

    private const string Setting = "Store.MasterKeyFile";

    /// <summary>False if other checks cannot read the DKIM keys.</summary>
    public bool CanReadSecrets { get; private set; } = true;

    /// <param name="store">Is given the data key. Null if there is no usable store.</param>
    public async Task<List<Finding>> RunAsync(StoreInspection? store, CancellationToken cancellationToken)
    {
        var file = context.Options.Store.MasterKeyFile;
        try
        {
            var state = store is null
                ? DataKeyState.None : await store.ReadAsync(DataKeyStore.ReadAsync, cancellationToken);
            var (master, key) = StoreEncryption.Check(state, file);
            if (master is null)
            {
                return
                [
                    Finding.Warning(
                        Setting,
                        "There is no master key, so DKIM keys and other secrets are stored unencrypted, and passwords "
                        + "are not sealed.",
                        $"Run \"mailcluster master-key create FILE\", name the file in {Setting} on every node, and "
                        + $"restart the nodes. Then run: {context.Hints.Command("passwords seal")}"),
                ];
            }

            IReadOnlyList<SecretCount> counts = [];
            List<Finding> passwords = [];
            if (key is not null)
            {
                store!.Secrets.Use(key, encrypts: false);
                counts = await store.ReadAsync(session => SecretRows.CountAsync(session, key), cancellationToken);
                passwords = await store.ReadAsync(session => CheckPasswordsAsync(session, key), cancellationToken);
            }

            return [await CheckFileAsync(file!) ?? (store is null
                ? Finding.Ok(file!, $"The file contains the master key {master.Id}.")
                : Judge(file!, master, state, counts)), .. passwords];
        }
        catch (Exception e) when (e is StoreOpenException or StoreUnavailableException)
        {
            CanReadSecrets = false;
            return [Finding.Error(file ?? Setting, e.Message, "Correct this, or the node will not start.")];
        }
    }

    private async ValueTask<List<Finding>> CheckPasswordsAsync(ISqlSession session, DataKey key)
    {
        var state = (await SealProgress.ReadAsync(session)).State;
        var count = await CredentialTable.CountAsync(session, key);
        if (count.Unreadable > 0)
        {
            var fix = $"Delete them: {context.Hints.Command("master-key discard --lose-passwords")}";
            return [Finding.Error("passwords", "Some passwords were sealed by another store and cannot be read.", fix)];
        }

        return state == SealState.Sealed && count.Plain == 0 ? [] :
        [
            Finding.Warning(
                "passwords",
                $"{(count.Sealed > 0 ? "Some" : "The")} passwords are not sealed, so a copy of the database or a "
                + "backup allows guessing them.",
                $"Keep a copy of the master key, and run: {context.Hints.Command("passwords seal")}"),
        ];
    }

    private async Task<Finding?> CheckFileAsync(string file) =>
        await context.CheckReadableAsync(file, Setting)
        ?? (IsOpenToOthers(file)
            ? Finding.Warning(
                file, "Every user of this machine can read the master key.", $"chmod o-r {CommandHints.Quote(file)}")
            : null);

    /// <summary>Compose mounts a secret with its mode, while a closed directory protects it on the machine.</summary>
    private static bool IsOpenToOthers(string file) =>
        File.GetUnixFileMode(file).HasFlag(UnixFileMode.OtherRead)
        && !(ContainerImage.IsRunning && file.StartsWith("/run/secrets/", StringComparison.Ordinal));

    private Finding Judge(string file, MasterKey master, DataKeyState state, IReadOnlyList<SecretCount> counts) =>
        !state.IsActive ? Finding.Warning(
            file, "The secrets are not encrypted yet.", $"Start or restart every node with this key in {Setting}.")
        : counts.Any(static count => count.Unreadable > 0) ? Finding.Error(
            file, "Some secrets were encrypted by another store and cannot be read.",
            $"Delete them: {context.Hints.Command("master-key discard")}")
        : counts.Any(static count => count.Plain > 0) ? Finding.Warning(
            file, "Some secrets are not encrypted.", "Restart a node, which encrypts them.")
        : state.Copies.Length > 1 ? Finding.Warning(
            file, $"A rotation is unfinished: the master key {state.MasterKeyIds} opens the store.",
            $"When every node has the new key, run: {context.Hints.Command("master-key retire")}")
        : Finding.Ok(file, $"The store's secrets are encrypted with the master key {master.Id}.");
}
