using System.Text.Json;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Mailboxes.Repair;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Operations;
using MailCluster.Intake;
using MailCluster.Storage.Backups;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Maintenance;
using MailCluster.Storage.Stores.Migration.Settings;
using MailCluster.Storage.Stores.Terms;
using Microsoft.Extensions.Hosting;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>Runs restores on this node, and keeps their progress in the store, where any node can read it.</summary>
internal sealed partial class RestoreJobs(
    RestoreJobStore jobs, ISqlEngine engine, IMailStore store, OpenFolders folders, DeliveryOptions delivery,
    CollectionRestore collections, IResourceShortage resources, IHostApplicationLifetime lifetime, TimeProvider time,
    SecretProtector secrets, TerminationStore terminations, BodyStorage bodies, BackupSources sources,
    MessageRenewal renewal, ILogger<RestoreJobs> log)
{
    private const string Stopped = "The node that ran the restore has stopped, or the upload was broken off.";

    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(1);

    /// <summary>These tables give administrative access. A restore writes them only if it adds the tenant.</summary>
    private static readonly string[] AccessTables = ["administrator", "api_token", "login_provider"];

    public static RestoreView View(RestoreJobRow row)
    {
        var view = JsonSerializer.Deserialize(row.Report, RestoreJson.Default.RestoreView)! with { Id = row.Id };
        return row.IsAbandoned ? view with { State = RestoreView.Failed, Error = Stopped } : view;
    }

    /// <summary>Records a new job, together with its audit entry. A dry run is not recorded.</summary>
    public async Task<Outcome<RestoreRun>> BeginAsync(
        Caller caller, string backup, BackupStart start, RestoreRequest request, CancellationToken cancellationToken)
    {
        var (revives, isDryRun, usesBucketCopy) = request;
        if (resources.Reason is { } shortage)
        {
            return new Refusal(RefusalKind.Unavailable, "The node is not accepting messages", shortage);
        }

        if (start.PasswordKey?.RefusalBy(secrets.Key?.Id) is { } needsKey)
        {
            return Refusal.Conflict("The backup needs its own master key", needsKey);
        }

        var denied = caller.RequireLasting("restore administrators, tokens or a login provider");
        var options =
            new WriteOptions(Authority.Trusted, isDryRun, secrets, CheckOf(denied)) { IsRestore = true };
        var directory = await DirectoryRestore.OpenAsync(engine, time, start, options, revives, cancellationToken);
        var tenant = await directory.FindTenantAsync(cancellationToken);
        if (tenant is { } existing && await terminations.FindAsync(existing, cancellationToken) is not null)
        {
            return Refusal.Terminated(
                "The restored mail would be erased with it. Undo the termination, or wait until the tenant is gone.");
        }

        if (!isDryRun && revives && tenant is null && CheckNewTenant(start, denied) is { } refusal)
        {
            return refusal;
        }

        var lineage = await engine.ReadAsync(
            session => BackupLineage.ReadAsync(session, start.History), cancellationToken);
        if (usesBucketCopy && await sources.CheckBucketCopyAsync(bodies.Bucket, cancellationToken) is { } noCopy)
        {
            return noCopy;
        }

        var view = new RestoreView(
            0, RestoreView.Running, backup, start.Mailbox ?? start.Tenant.Name, time.GetUtcNow(), start.Messages);
        using var audit = caller.Audit(
            start.Mailbox is null ? "tenant.restore-backup" : "mailbox.restore-backup",
            tenant, view.Subject).Set("backup", null, backup);
        if (start.Folder is not null)
        {
            _ = audit.Set("folder", null, start.Folder);
        }

        long? id = 0;
        if (!isDryRun)
        {
            id = await jobs.TryBeginAsync(Text(view), cancellationToken);
        }

        if (id is null)
        {
            return Refusal.Conflict(
                "Another restore is running", "Only one runs at a time. Try again when it has ended.");
        }

        var copy = usesBucketCopy ? sources.OpenBucketCopy() : null;
        var mail = new MailRestoreDependencies(
            store, folders, new(bodies, copy, isDryRun, time), renewal, start, lineage, delivery.ImportedHeadMax,
            isDryRun);
        return new RestoreRun(
            caller, start, directory, mail, collections, view with { Id = id.Value, DryRun = isDryRun }, revives, copy);
    }

    /// <summary>Returns when the job has ended. A failure is part of the result.</summary>
    /// <param name="entries">The entries that follow the start.</param>
    public async Task<RestoreView> RunAsync(
        RestoreRun run, IAsyncEnumerator<BackupEntry> entries, CancellationToken cancellationToken)
    {
        using var stop =
            CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, lifetime.ApplicationStopping);
        using var timer = new PeriodicTimer(ReportInterval, time);
        var reporting = ReportAsync(run, timer, stop);
        string? error = null;
        try
        {
            await run.RunAsync(entries, stop.Token);
        }
        catch (Exception failure)
        {
            error = Explain(failure);
        }

        timer.Dispose();
        if (await reporting is { } reason && error is not null)
        {
            error = reason;
        }

        var view = run.View with { State = error is null ? RestoreView.Done : RestoreView.Failed, Error = error };
        _ = await TryReportAsync(view);
        if (!view.DryRun)
        {
            Ended(log, view.Subject, error ?? ResultOf(view), view.Restored);
        }

        return view;
    }

    /// <summary>The restore of a mailbox can add its tenant too, and a tenant can be removed meanwhile.</summary>
    private static Func<DeclaredTable, SavedRow, string?> CheckOf(Refusal? denied) => (table, row) =>
        denied is not null && AccessTables.Contains(table.Name)
            ? "a token that expires cannot restore it" : SettingChecks.FindProblem(table, row);

    private static string ResultOf(RestoreView view) =>
        view.Unreadable + view.NotRestored > 0 ? "Some messages could not be read." : "It is complete.";

    private static string Text(RestoreView view) => JsonSerializer.Serialize(view, RestoreJson.Default.RestoreView);

    /// <summary>A mailbox does not return without a required provider, because its password would work again.</summary>
    private static Refusal? CheckNewTenant(BackupStart start, Refusal? denied)
    {
        var providers = start.Tenant.Settings.GetValueOrDefault("login_provider") ?? [];
        var needsAccess = start.Mailbox is null
            ? AccessTables.Any(table => start.Tenant.Settings.GetValueOrDefault(table) is [_, ..])
            : providers.Exists(static row => row.ContainsKey("is_required"));
        return needsAccess ? denied : null;
    }

    private string Explain(Exception failure)
    {
        if (failure is StoreUnavailableException or ObjectStoreException or InvalidDataException or JsonException)
        {
            return failure.Message;
        }

        if (failure is OperationCanceledException or IOException or ObjectDisposedException)
        {
            return Stopped;
        }

        Threw(log, failure);
        return "An internal error occurred. The node's log has the details.";
    }

    /// <returns>The reason for which it stopped the restore, or null.</returns>
    private async Task<string?> ReportAsync(RestoreRun run, PeriodicTimer timer, CancellationTokenSource stop)
    {
        while (await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            if ((await TryReportAsync(run.View) ? resources.Reason : "The progress could not be recorded.")
                is { } reason)
            {
                await stop.CancelAsync();
                return reason;
            }
        }

        return null;
    }

    private async Task<bool> TryReportAsync(RestoreView view)
    {
        try
        {
            return view.DryRun || await jobs.UpdateAsync(view.Id, view.State == RestoreView.Running, Text(view));
        }
        catch (Exception failure) when (failure is StoreUnavailableException or ObjectDisposedException)
        {
            return false;
        }
    }

    [LoggerMessage(
        4302, LogLevel.Information, "The restore of {Subject} has ended: {Result} Messages restored: {Messages}.")]
    private static partial void Ended(ILogger log, string subject, string result, long messages);

    [LoggerMessage(4303, LogLevel.Error, "A restore from a backup failed because of a bug.")]
    private static partial void Threw(ILogger log, Exception failure);
}
