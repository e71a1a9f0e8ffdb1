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
    public bool HasBucketCopy(Caller caller) => caller.May(Permission.ReadHost) && sources.HasBucketCopy;

    public async Task<Outcome<Page<BackupView>>> ListBackupsAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        var backups = await Task.Run(sources.List, cancellationToken);
        return new Page<BackupView>(backups, null);
    }

    public async Task<Outcome<Page<RestoreView>>> ListAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        var rows = await store.ListAsync(cancellationToken);
        return new Page<RestoreView>([.. rows.Select(RestoreJobs.View)], null);
    }

    public async Task<Outcome<RestoreView>> FindAsync(Caller caller, long id, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        if (await store.FindAsync(id, cancellationToken) is not { } row)
        {
            return Refusal.NotFound("restore", id.ToString(CultureInfo.InvariantCulture));
        }

        return RestoreJobs.View(row);
    }

    /// <summary>Starts a restore from one of the node's backups. It continues after the request has ended.</summary>
    /// <param name="isDryRun">Changes nothing, and waits for the result.</param>
    public async Task<Outcome<RestoreView>> StartAsync(
        Caller caller, NewRestore wanted, bool isDryRun, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var namesTenant = wanted.Tenant is not null;
        var namesMailbox = wanted.Mailbox is not null;
        if (namesTenant == namesMailbox)
        {
            return Refusal.Invalid("The request", "Name either a tenant or a mailbox.");
        }

        if (wanted.Tenant is not null && TenantOperations.CheckName(wanted.Tenant) is { } invalid)
        {
            return invalid;
        }

        // SQLite reads block their thread, and the request's thread also serves the sockets of mail clients.
        return await Task.Run(() => OpenAndStartAsync(caller, wanted, isDryRun, cancellationToken), cancellationToken);
    }

    /// <summary>
    /// Restores what the command line has read from a backup on its own machine, and waits for the end.
    /// </summary>
    public async Task<Outcome<RestoreView>> UploadAsync(
        Caller caller, Stream content, RestoreRequest request, CancellationToken cancellationToken)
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

        var run = await jobs.BeginAsync(caller, "upload", start, request, cancellationToken);
        if (run.IsRefused)
        {
            return run.Refusal;
        }

        return await jobs.RunAsync(run.Value, entries, cancellationToken);
    }

    private static async Task<BackupStart?> TryReadStartAsync(IAsyncEnumerator<BackupEntry> entries)
    {
        try
        {
            if (!await entries.MoveNextAsync())
            {
                return null;
            }

            var first = entries.Current.Item;
            return BackupCheck.IsValid(first) ? first.Start : null;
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
                if (backup is null)
                {
                    return Refusal.NotFound("backup", wanted.Backup);
                }

                selection = await BackupSources.SelectAsync(backup, wanted, cancellationToken);
            }
            catch (Exception failure) when (failure is StoreOpenException or StoreUnavailableException)
            {
                return Refusal.Conflict("The backup cannot be read", failure.Message);
            }

            if (selection.IsRefused)
            {
                return selection.Refusal;
            }

            var request = new RestoreRequest(!wanted.NoRevive, isDryRun, wanted.UseBucketCopy);
            var run = await jobs.BeginAsync(caller, wanted.Backup, selection.Value.Start, request, cancellationToken);
            if (run.IsRefused)
            {
                return run.Refusal;
            }

            // From here on, the run disposes of the backup, because it may outlast this request.
            var owned = backup;
            backup = null;
            var stop = isDryRun ? cancellationToken : CancellationToken.None;
            var running = Task.Run(() => RunAsync(run.Value, owned, selection.Value, stop), CancellationToken.None);
            if (isDryRun)
            {
                return await running;
            }

            return run.Value.View;
        }
        finally
        {
            if (backup is not null)
            {
                await backup.DisposeAsync();
            }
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
