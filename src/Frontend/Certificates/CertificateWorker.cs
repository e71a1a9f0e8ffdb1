using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>Claims the certificates that are due and runs their steps, several at a time.</summary>
internal sealed class CertificateWorker(
    CertificateClaims claims, AcmeAccountStore accounts, CertificateSteps steps, AcmeMetrics metrics, TimeProvider time,
    ILogger<CertificateWorker> log, TrialRestore? trial = null) : IAsyncDisposable
{
    /// <summary>Another node resumes the work this long after the last sign of life.</summary>
    public static readonly TimeSpan ClaimDuration = TimeSpan.FromSeconds(15);

    /// <summary>A domain with dead name servers occupies one place until its lookups time out.</summary>
    private const int StepsMax = 16;

    private static readonly TimeSpan IdleMin = TimeSpan.FromMilliseconds(20);

    private readonly List<Task> _steps = [];
    private int _running;

    /// <summary>Raised after each step.</summary>
    public event Action? Stepped;

    /// <summary>Starts the steps that are due, and returns the time until the next one.</summary>
    public async Task<TimeSpan> StartDueAsync(CancellationToken stop)
    {
        for (var free = StepsMax - Volatile.Read(ref _running); free > 0; free--)
        {
            var (row, next) = await ClaimAsync(stop);
            if (row is null)
            {
                return TimeSpan.FromTicks(Math.Max((next - time.GetUtcNow()).Ticks, IdleMin.Ticks));
            }

            _ = Interlocked.Increment(ref _running);
            _ = _steps.RemoveAll(static step => step.IsCompleted);
            _steps.Add(Task.Run(() => WorkAndWakeAsync(row, stop), CancellationToken.None));
        }

        return TimeSpan.MaxValue;
    }

    /// <summary>Waits for the steps, which the job runner has cancelled.</summary>
    public async ValueTask DisposeAsync() => await Task.WhenAll(_steps);

    /// <summary>Claims the most urgent row. If there is none, returns when there will be one.</summary>
    public async Task<(CertificateRow? Row, DateTimeOffset Next)> ClaimAsync(CancellationToken cancellationToken)
    {
        if (trial is { IsOn: true })
        {
            // Every request to the CA is made under a claim.
            return (null, DateTimeOffset.MaxValue);
        }

        var account = await accounts.FindAsync(cancellationToken);
        var next = DateTimeOffset.MaxValue;
        foreach (var queue in Enum.GetValues<CertificateQueue>())
        {
            if (await claims.FindDueAsync(queue, cancellationToken) is not { } due)
            {
                continue;
            }

            var now = time.GetUtcNow();
            due = new[] { due, account.Pause.Until, queue == CertificateQueue.Open ? due : account.NextOrder }.Max();
            if (due <= now && await claims.ClaimAsync(queue, now, now + ClaimDuration, cancellationToken) is { } row)
            {
                return (row, DateTimeOffset.MaxValue);
            }

            next = due < next ? due : next;
        }

        return (null, next);
    }

    /// <summary>Runs one step under the claim, and saves its result.</summary>
    public async Task WorkAsync(CertificateRow row, CancellationToken cancellationToken)
    {
        CertificateStep step;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var holding = HoldAsync(row, end);
        try
        {
            step = await steps.TakeAsync(row, end.Token);
        }
        catch (OperationCanceledException)
        {
            // The node is stopping or has lost the claim. The next node resumes from what is stored.
            return;
        }
        catch (Exception e) when (e is not StoreUnavailableException)
        {
            AcmeLog.JobFailed(log, $"working on the certificate of {row.Id.Subject}", e);
            step = CertificateSchedule.Failed(
                row.Progress with { Order = null }, "An internal error occurred; see the log.", null, row.Issued,
                time.GetUtcNow());
        }
        finally
        {
            await end.CancelAsync();
            await holding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (await claims.FinishAsync(row, step, time.GetUtcNow(), cancellationToken) && step.Obtained is var (facts, _))
        {
            metrics.Count(OrderOutcome.Issued);
            var names = string.Join(", ", facts.Names);
            AcmeLog.Obtained(log, names, facts.NotAfter);
        }
    }

    private async Task WorkAndWakeAsync(CertificateRow row, CancellationToken cancellationToken)
    {
        using var bookkeeping = new Bookkeeping();
        try
        {
            await WorkAsync(row, cancellationToken);
        }
        catch (Exception e)
        {
            // The store logs its own outage. The step is repeated when its claim expires.
            if (e is not StoreUnavailableException && !cancellationToken.IsCancellationRequested)
            {
                AcmeLog.JobFailed(log, "saving the state of a certificate", e);
            }
        }

        _ = Interlocked.Decrement(ref _running);
        Stepped?.Invoke();
    }

    /// <summary>Extends the claim during the step, and cancels the step if that fails.</summary>
    private async Task HoldAsync(CertificateRow row, CancellationTokenSource end)
    {
        try
        {
            do
            {
                await Task.Delay(ClaimDuration / 3, time, end.Token);
            }
            while (await claims.ExtendAsync(row, time.GetUtcNow() + ClaimDuration, end.Token));
        }
        finally
        {
            await end.CancelAsync();
        }
    }
}
