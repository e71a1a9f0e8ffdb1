using System.Collections.Concurrent;
using System.Text.Json;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Operations;
using MailCluster.Remote.Ldap;
using MailCluster.Shared;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Runs syncs: it reads the whole directory, makes a plan, and then writes the plan in batches.</summary>
internal sealed class DirectorySync(
    TenantDirectoryStore directories, DirectorySyncStore store, DirectoryClient client, DirectoryMetrics metrics,
    DirectorySchedule schedule, TimeProvider time, ILogger<DirectorySync> log, TrialRestore? trial = null)
    : IAsyncDisposable
{
    /// <summary>Syncs at once on this node. Each holds a whole directory in memory.</summary>
    public const int RunningMax = 8;

    private const string Interrupted = "The settings were changed, or another node took over. Sync again.";

    private readonly ConcurrentDictionary<TenantId, Task> _running = [];
    private readonly CancellationTokenSource _stop = new();

    /// <summary>Runs a sync, which continues even if nobody waits for the result any longer.</summary>
    /// <param name="isScheduled">The sync runs only if it is due, which another node may have changed.</param>
    public async Task<Outcome<SyncReport>> RunAsync(
        Caller caller, TenantId tenant, SyncRequest request, bool isScheduled)
    {
        if (!request.DryRun && trial?.Warning is { } warning)
        {
            return Refusal.Conflict("Directory syncs are off", warning);
        }

        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!_running.TryAdd(tenant, ended.Task))
        {
            return Running();
        }

        try
        {
            if (_running.Count > RunningMax)
            {
                return new Refusal(RefusalKind.Busy, "Too many syncs are running", "Try again in a minute.");
            }

            if (request.DryRun)
            {
                return await directories.FindAsync(tenant, _stop.Token) is { } directory
                    ? await SyncAsync(caller, new(directory, 0), request, _stop.Token) : Running();
            }

            return await directories.ClaimAsync(tenant, isScheduled, _stop.Token) is { } claim
                ? await RunClaimedAsync(caller, claim, request) : Running();
        }
        catch (OperationCanceledException)
        {
            return new Refusal(RefusalKind.Unavailable, "The node is stopping", "Sync again on another node.");
        }
        finally
        {
            _ = _running.TryRemove(tenant, out _);
            ended.SetResult();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running.Values);
        _stop.Dispose();
    }

    private static Refusal Running() => Refusal.Conflict(
        "A sync is running", "Wait until it has ended; \"mailcluster directory show\" then has its result.");

    private static void Audit(AuditScope audit, List<SyncStep> steps)
    {
        _ = audit.Set("changes", null, steps.Count);
        foreach (var step in steps)
        {
            var change = SyncReports.Describe(step);
            var entry = audit.Add(
                $"directory.{change.Action}", step.Address.Domain.Tenant, change.Address,
                step.User is { } user ? new AccountId(user.Id) : null)
                .Set("detail", null, change.Detail.Length > 0 ? change.Detail : null);
            SyncReports.Record(entry, step);
        }
    }

    private async Task<SyncReport> RunClaimedAsync(Caller caller, SyncClaim claim, SyncRequest request)
    {
        using var run = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        var renewing = RenewAsync(claim, run);
        SyncReport report;
        try
        {
            report = await SyncAsync(caller, claim, request, run.Token);
        }
        catch (OperationCanceledException)
        {
            await directories.ReleaseAsync(claim, CancellationToken.None);
            throw;
        }
        finally
        {
            await run.CancelAsync();
            await renewing;
        }

        await directories.FinishAsync(
            claim, JsonSerializer.Serialize(report.Shortened(), DirectoryJson.Default.SyncReport), report.Problem,
            DirectorySettings.Parse(claim.Directory.Settings).Interval, CancellationToken.None);
        metrics.Synced(report.Result);
        if (report.Problem is { } problem)
        {
            DirectoryLog.NotSynced(log, claim.Directory.TenantName, problem);
        }
        else if (report.Counts.Total > 0 || claim.Directory.Problem is not null)
        {
            DirectoryLog.Synced(log, claim.Directory.TenantName, report.Counts, report.Skipped);
        }

        schedule.Wake();
        return report;
    }

    private async Task RenewAsync(SyncClaim claim, CancellationTokenSource run)
    {
        while (!run.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(TenantDirectoryStore.ClaimDuration / 4, time, run.Token);
                if (!await directories.RenewAsync(claim, run.Token))
                {
                    await run.CancelAsync();
                }
            }
            catch (Exception e) when (e is OperationCanceledException or StoreUnavailableException)
            {
                // Every write checks the claim, so a missed renewal is safe.
            }
        }
    }

    private async Task<SyncReport> SyncAsync(
        Caller caller, SyncClaim claim, SyncRequest request, CancellationToken cancellationToken)
    {
        var (directory, started) = (claim.Directory, time.GetTimestamp());
        var report = new SyncReport(
            SyncReport.Done, null, request.DryRun, time.GetUtcNow(), 0, null, 0, 0, new(), [], 0, [])
        {
            Relink = request.Relink,
            Divert = request.Divert,
        };
        var written = new List<SyncStep>();
        try
        {
            var settings = DirectorySettings.Parse(directory.Settings);
            var (contents, server) = await client.ReadAsync(directory, cancellationToken);
            var tenant = await store.ReadAsync(directory.Tenant, cancellationToken);

            // A large plan takes a while, and must not occupy a thread of the store or the network.
            var plan = await Task.Factory.StartNew(
                () => new SyncPlan(contents, tenant, settings.KeepLocalUsers, request.Relink, request.Divert),
                cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            var found = await store.FindReferencesAsync(tenant, plan.Steps, cancellationToken);
            var (references, steps) = (ReferenceView.Of(found), DirectorySyncStore.WithHolders(plan.Steps, found));
            var stop = plan.ReasonToStop(settings.SuspendLimit, request.Confirm);
            report = report with
            {
                Result = stop is null ? SyncReport.Done : SyncReport.Stopped, Problem = stop,
                Server = server.ToString(), Users = plan.Users, Groups = plan.Groups,
                Skipped = contents.Warnings.Count,
                Warnings = [.. contents.Warnings.ToLines(), .. ReferenceView.NotesOf(references)],
            };
            report = stop is not null || request.DryRun ? report.With(plan.Steps)
                : await WriteAsync(caller, claim, steps, written, cancellationToken) ? report.With(written)
                : Failed(Interrupted);
        }
        catch (Exception e) when (e is not OperationCanceledException || !_stop.IsCancellationRequested)
        {
            if (e is not (LdapException or StoreUnavailableException or OperationCanceledException))
            {
                DirectoryLog.Defect(log, e, directory.TenantName);
            }

            report = Failed(e switch
            {
                LdapException or StoreUnavailableException { Message: SecretProtector.NoKey } => e.Message,
                StoreUnavailableException => "The store is unavailable. The next sync continues the work.",
                OperationCanceledException => Interrupted,
                _ => "An unexpected error occurred. The node's log has the details.",
            });
        }

        return report with { Seconds = Math.Round(time.GetElapsedTime(started).TotalSeconds, 3) };

        SyncReport Failed(string problem) =>
            report.With(written) with { Result = SyncReport.Failed, Problem = problem };
    }

    /// <returns>False if the claim has ended.</returns>
    private async Task<bool> WriteAsync(
        Caller caller, SyncClaim claim, IEnumerable<SyncStep> plan, List<SyncStep> written,
        CancellationToken cancellationToken)
    {
        foreach (var batch in DirectorySyncStore.Batches(plan))
        {
            using var audit = caller.Audit("directory.sync", claim.Directory.Tenant, claim.Directory.TenantName);
            if (await store.WriteAsync(claim, batch, steps => Audit(audit, steps), cancellationToken) is not { } done)
            {
                return false;
            }

            written.AddRange(done);
            metrics.Changed(done.Count);
        }

        return true;
    }
}
