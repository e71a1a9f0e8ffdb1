using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>Claims the certificates that are due and runs their steps, several at a time. Every node has one.</summary>
internal sealed class CertificateWorker(
    CertificateClaims claims, AcmeAccountStore accounts, CertificateSteps steps, AcmeMetrics metrics, TimeProvider time,
    ILogger<CertificateWorker> log, TrialRestore? trial = null)
{
    /// <summary>Another node resumes the work this long after the last sign of life.</summary>
    public static readonly TimeSpan ClaimDuration = TimeSpan.FromSeconds(15);

    /// <summary>A domain with dead name servers occupies one place until its lookups time out.</summary>
    private const int StepsMax = 16;

    /// <summary>Other nodes do not announce their steps, so this limits the wait for the work of a dead one.</summary>
    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan IdleMin = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private readonly Wakeup _wakeup = new(time);
    private int _running;

    /// <summary>Raised after each step.</summary>
    public event Action? Stepped;

    public void Wake() => _wakeup.Set();

    /// <summary>It ends only by cancellation, after its steps have ended.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        List<Task> running = [];
        try
        {
            while (true)
            {
                var wait = RetryDelay;
                _ = await BackgroundRefresh.TryAsync(
                    "looking for certificates that are due", StartDueAsync, log, cancellationToken);
                await _wakeup.WaitAsync(wait, cancellationToken);

                async Task StartDueAsync(CancellationToken stop)
                {
                    var next = DateTimeOffset.MaxValue;
                    while (Volatile.Read(ref _running) < StepsMax)
                    {
                        (var row, next) = await ClaimAsync(stop);
                        if (row is null)
                        {
                            break;
                        }

                        _ = Interlocked.Increment(ref _running);
                        _ = running.RemoveAll(static step => step.IsCompleted);
                        running.Add(Task.Run(() => WorkAndWakeAsync(row, stop), CancellationToken.None));
                    }

                    wait = TimeSpan.FromTicks(
                        Math.Clamp((next - time.GetUtcNow()).Ticks, IdleMin.Ticks, IdleMax.Ticks));
                }
            }
        }
        finally
        {
            await Task.WhenAll(running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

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
        _ = await BackgroundRefresh.TryAsync(
            "saving the state of a certificate", stop => WorkAsync(row, stop), log, cancellationToken);
        _ = Interlocked.Decrement(ref _running);
        Wake();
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
