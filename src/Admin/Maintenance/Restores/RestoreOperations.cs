using System.Globalization;
using System.Text.Json;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Storage;
using MailCluster.Storage.Backups;
using MailCluster.Storage.Stores.Maintenance;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>
/// Restores one tenant or mailbox from a backup into the running store. Only the host may, because a backup holds all
/// tenants, and a restore ignores quotas and adds domains without proof.
/// </summary>
internal sealed class RestoreOperations(BackupSources sources, RestoreJobs jobs, RestoreJobStore store)
{
    public async Task<Outcome<Page<BackupView>>> ListBackupsAsync(Caller caller, CancellationToken cancellationToken) =>
        caller.Require(Permission.ReadHost) is { } denied
            ? denied
            : new Page<BackupView>(await Task.Run(sources.List, cancellationToken), null);

    public async Task<Outcome<Page<RestoreView>>> ListAsync(Caller caller, CancellationToken cancellationToken) =>
        caller.Require(Permission.ReadHost) is { } denied
            ? denied
            : new Page<RestoreView>([.. (await store.ListAsync(cancellationToken)).Select(RestoreJobs.View)], null);

    public async Task<Outcome<RestoreView>> FindAsync(Caller caller, long id, CancellationToken cancellationToken) =>
        caller.Require(Permission.ReadHost) is { } denied ? denied
        : await store.FindAsync(id, cancellationToken) is { } row ? RestoreJobs.View(row)
        : Refusal.NotFound("restore", id.ToString(CultureInfo.InvariantCulture));

    /// <summary>Starts a restore from one of the node's backups. It continues after the request has ended.</summary>
    /// <param name="isDryRun">Changes nothing, and waits for the result.</param>
    public async Task<Outcome<RestoreView>> StartAsync(
        Caller caller, NewRestore wanted, bool isDryRun, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (wanted.Tenant is null == wanted.Mailbox is null)
        {
            return Refusal.Invalid("The request", "Name either a tenant or a mailbox.");
        }

        // SQLite reads block their thread, and the request's thread also serves the sockets of mail clients.
        return wanted.Tenant is { } tenant && TenantOperations.CheckName(tenant) is { } invalid
            ? invalid
            : await Task.Run(() => OpenAndStartAsync(caller, wanted, isDryRun, cancellationToken), cancellationToken);
    }

    /// <summary>
    /// Restores what the command line has read from a backup on its own machine, and waits for the end.
    /// </summary>
    public async Task<Outcome<RestoreView>> UploadAsync(
        Caller caller, Stream content, bool revives, bool isDryRun, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        await using var entries =
            BackupWire.ReadAsync(content, cancellationToken).GetAsyncEnumerator(cancellationToken);
        if (await TryReadStartAsync(entries) is not { } start)
        {
            return Refusal.Invalid(
                "The content", "Send it with \"mailcluster tenant restore-backup\" of the same version as the node.");
        }

        var run = await jobs.BeginAsync(caller, "upload", start, revives, isDryRun, cancellationToken);
        return run.IsRefused ? run.Refusal : await jobs.RunAsync(run.Value, entries, cancellationToken);
    }

    private static async Task<BackupStart?> TryReadStartAsync(IAsyncEnumerator<BackupEntry> entries)
    {
        try
        {
            return await entries.MoveNextAsync() && BackupCheck.IsValid(entries.Current.Item)
                ? entries.Current.Item.Start
                : null;
        }
        catch (Exception fault) when (fault is InvalidDataException or JsonException or EndOfStreamException)
        {
            return null;
        }
    }

    private async Task<Outcome<RestoreView>> OpenAndStartAsync(
        Caller caller, NewRestore wanted, bool isDryRun, CancellationToken cancellationToken)
    {
        BackupReader? backup = null;
        try
        {
            Outcome<BackupSelection> selection;
            try
            {
                backup = await sources.OpenAsync(wanted.Backup, cancellationToken);
                selection = backup is null
                    ? Refusal.NotFound("backup", wanted.Backup)
                    : await BackupSources.SelectAsync(backup, wanted.Tenant, wanted.Mailbox, cancellationToken);
            }
            catch (Exception failure) when (failure is StoreOpenException or StoreUnavailableException)
            {
                return Refusal.Conflict("The backup cannot be read", failure.Message);
            }

            var run = selection.IsRefused
                ? selection.Refusal
                : await jobs.BeginAsync(
                    caller, wanted.Backup, selection.Value.Start, !wanted.NoRevive, isDryRun, cancellationToken);
            if (run.IsRefused)
            {
                return run.Refusal;
            }

            (var owned, backup) = (backup!, null);
            var stop = isDryRun ? cancellationToken : CancellationToken.None;
            var running = Task.Run(() => RunAsync(run.Value, owned, selection.Value!, stop), CancellationToken.None);
            return isDryRun ? await running : run.Value.View;
        }
        finally
        {
            await (backup?.DisposeAsync() ?? ValueTask.CompletedTask);
        }
    }

    private async Task<RestoreView> RunAsync(
        RestoreRun run, BackupReader backup, BackupSelection selection, CancellationToken stop)
    {
        await using (backup)
        {
            await using var entries = backup.ReadAsync(selection, stop).Skip(1).GetAsyncEnumerator(stop);
            return await jobs.RunAsync(run, entries, stop);
        }
    }
}
