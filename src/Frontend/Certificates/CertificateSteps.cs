using MailCluster.Remote.Acme;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>Takes the next step for one claimed certificate: a DNS check, a new order, or a step of an order.</summary>
internal sealed class CertificateSteps(
    AcmeHttp http, AcmeAccountStore accounts, NameChecker names, OrderSteps orders, CertificateSchedule schedule,
    RenewalInformation renewals, AcmeSettings settings, SecretProtector secrets, AcmeMetrics metrics, TimeProvider time,
    ILogger<CertificateSteps> log) : IDisposable
{
    /// <summary>A CA limits new accounts, so the steps of one node register one at a time.</summary>
    private readonly SemaphoreSlim _registering = new(1);

    public async Task<CertificateStep> TakeAsync(CertificateRow row, CancellationToken cancellationToken)
    {
        var progress = row.Requests > 0 ? CertificateSchedule.Requested(row.Progress) : row.Progress;
        if (progress.Order is { } open && open.Directory != settings.Authority.Directory)
        {
            progress = progress with { Order = null, HeldUntil = null };
        }

        if (new[] { progress.RetryAt, progress.HeldUntil }.Max() is { } later && later > time.GetUtcNow())
        {
            return new(progress, later, progress.Problem is not null);
        }

        if (row.Requests > 0 && progress.Order is not null)
        {
            // A request to renew polls the open order now, and replaces it unless that brings it forward.
            var polled = await StepAsync(row, progress, cancellationToken);
            if (polled.Obtained is not null || (polled.Progress.Order is { } moved && moved != progress.Order))
            {
                return polled;
            }

            progress = CertificateSchedule.Requested(polled.Progress) with { Order = null };
        }

        return await StepAsync(row, progress, cancellationToken);
    }

    public void Dispose() => _registering.Dispose();

    private async Task<CertificateStep> StepAsync(
        CertificateRow row, CertificateProgress progress, CancellationToken cancellationToken)
    {
        string[] wanted = [];
        if (progress.Order is null)
        {
            progress = await renewals.RefreshAsync(row, progress, cancellationToken);
            progress = CertificateSchedule.Checked(progress, await names.CheckAsync(row.Id, cancellationToken));
            wanted = schedule.NamesToOrder(progress, row.Issued, time.GetUtcNow());
            if (wanted.Length == 0)
            {
                return Wait(row, progress);
            }
        }

        CertificateStep step;
        try
        {
            step = await ContactAsync(row, progress, wanted, cancellationToken);
        }
        catch (AcmeException e)
        {
            step = await FailAsync(row, progress, wanted, e, cancellationToken);
        }

        foreach (var name in (step.Progress.Names ?? []).Except(progress.Names ?? [])
            .Where(static one => one.Failures > 0))
        {
            metrics.Count(OrderOutcome.Rejected);
            AcmeLog.Failed(log, name.Name, name.Problem!, name.RetryAt!.Value);
        }

        return step;
    }

    /// <summary>Most domains publish only some names, so a DNS problem is logged only for a name in use.</summary>
    private CertificateStep Wait(CertificateRow row, CertificateProgress progress)
    {
        var step = schedule.Wait(progress, row.Issued, time.GetUtcNow());
        foreach (var name in progress.Names!.Where(name => progress.Checks == 0 && name.Finding is not null
            && (row.Id.IsHost || row.Issued?.Names.Contains(name.Name) == true)))
        {
            AcmeLog.Failed(log, name.Name, name.Finding!, step.Due);
        }

        return step;
    }

    /// <param name="wanted">The names for a new order, if none is open.</param>
    private async Task<CertificateStep> ContactAsync(
        CertificateRow row, CertificateProgress progress, string[] wanted, CancellationToken cancellationToken)
    {
        var account = await accounts.FindAsync(cancellationToken);
        if (account.Pause.Until > time.GetUtcNow())
        {
            return new(progress, account.Pause.Until, progress.Problem is not null);
        }

        if (account.Key is null)
        {
            account = await accounts.OfferKeyAsync(
                secrets.Protect(SecretColumns.AcmeAccountKey, AcmeAccountKey.Generate()), cancellationToken);
        }

        using var key = new AcmeAccountKey(secrets.Unprotect(SecretColumns.AcmeAccountKey, account.Key));
        var client = new AcmeClient(http, settings.Authority.Directory, key);
        CertificateStep? step;
        try
        {
            client.AccountUrl = IsRegistered(account) ? account.Url : await RegisterAsync(client, cancellationToken);
            step = progress.Order is not null
                ? await orders.AdvanceAsync(client, row, progress, cancellationToken)
                : await PlaceAsync(client, row, progress, wanted, cancellationToken);
        }
        catch (AcmeException e) when (e.Failure == AcmeFailure.ClosedAccount || e.Problem?.Is("unauthorized") == true)
        {
            var error = e.Failure == AcmeFailure.ClosedAccount ? e : await client.BlameAsync(e, cancellationToken);
            if (error.Failure == AcmeFailure.ClosedAccount)
            {
                _ = await accounts.DiscardAsync(account.Key!, cancellationToken);
            }

            throw error;
        }

        if (step is not null && account.Pause != AcmePause.None)
        {
            _ = await accounts.ChangePauseAsync(
                pause => AuthorityBackoff.AfterSuccess(pause, time.GetUtcNow()), cancellationToken);
        }

        // Without a step, the pace allows no order. The row stays due, and is not claimed until an order is allowed.
        return step ?? new(progress, row.Due, progress.Problem is not null);
    }

    private async Task<CertificateStep?> PlaceAsync(
        AcmeClient client, CertificateRow row, CertificateProgress progress, string[] wanted,
        CancellationToken cancellationToken)
    {
        // A CA that is down must not use up the orders that the pace allows.
        _ = await client.DirectoryAsync(cancellationToken);
        if (!await accounts.TryReserveOrderAsync(time.GetUtcNow(), isPaced: row.Requests == 0, cancellationToken))
        {
            return null;
        }

        var replaces = row.Issued?.Names.Intersect(wanted).Any() == true
            ? await renewals.FindIdAsync(row, cancellationToken) : null;
        AcmeReply<AcmeOrder> reply;
        try
        {
            reply = await client.PlaceOrderAsync(wanted, replaces, cancellationToken);
        }
        catch (AcmeException e) when (wanted.Length > 1 && e.Failure == AcmeFailure.Refused
            && RefusedNames.IsAboutName(e.Problem) && RefusedNames.In(e.Problem, wanted).Count == 0)
        {
            if (await ProbeAsync(client, wanted, cancellationToken) is not { Count: > 0 } refused)
            {
                throw;
            }

            return CertificateSchedule.Rejected(progress, refused, row.Issued, time.GetUtcNow());
        }

        metrics.Count(OrderOutcome.Placed);
        var list = string.Join(", ", wanted);
        AcmeLog.Ordered(log, list);
        var now = time.GetUtcNow();
        var type = CertificateSchedule.ChallengeType(settings.ChallengeTypes, progress, wanted);
        return new(
            progress with
            {
                Order = new(reply.Location!, settings.Authority.Directory, wanted, type, now), LastOrder = now,
                Problem = null, RetryAt = null, HeldUntil = null,
            },
            now);
    }

    /// <summary>Finds the refused names by ordering each alone. The accepted orders expire unused.</summary>
    private async Task<Dictionary<string, string>> ProbeAsync(
        AcmeClient client, string[] wanted, CancellationToken cancellationToken)
    {
        var refused = new Dictionary<string, string>();
        foreach (var name in wanted)
        {
            try
            {
                _ = await client.PlaceOrderAsync([name], null, cancellationToken);
                _ = await accounts.TryReserveOrderAsync(time.GetUtcNow(), isPaced: false, cancellationToken);
            }
            catch (AcmeException e) when (RefusedNames.IsAboutName(e.Problem))
            {
                refused[name] = RefusedNames.Reason(e.Problem!);
            }
        }

        return refused;
    }

    private bool IsRegistered(AcmeAccount account) =>
        account.Url.Length > 0 && account.Contact == (settings.Options.Email ?? "");

    private async Task<string> RegisterAsync(AcmeClient client, CancellationToken cancellationToken)
    {
        await _registering.WaitAsync(cancellationToken);
        try
        {
            var account = await accounts.FindAsync(cancellationToken);
            if (IsRegistered(account))
            {
                return account.Url;
            }

            if (account.Pause.Until > time.GetUtcNow())
            {
                throw new AcmeException(AcmeFailure.Unavailable, account.Pause.Problem);
            }

            client.AccountUrl = account.Url.Length > 0 ? account.Url : null;
            await client.RegisterAsync(settings.Options.Email, settings.ExternalAccount, cancellationToken);
            await accounts.SaveRegistrationAsync(client.AccountUrl!, settings.Options.Email ?? "", cancellationToken);
            AcmeLog.Registered(log, client.AccountUrl!);
            return client.AccountUrl!;
        }
        catch (AcmeException e) when (e.Failure != AcmeFailure.ClosedAccount)
        {
            // Pause now, so that the waiting steps do not try as well.
            _ = await PauseAsync(e, "", cancellationToken);
            throw;
        }
        finally
        {
            _ = _registering.Release();
        }
    }

    private async Task<CertificateStep> FailAsync(
        CertificateRow row, CertificateProgress progress, string[] wanted, AcmeException error,
        CancellationToken cancellationToken)
    {
        var pause = await PauseAsync(error, row.Id.Subject, cancellationToken);
        var now = time.GetUtcNow();
        var ordered = progress.Order?.Names ?? wanted;
        if (now - progress.Order?.Placed >= CertificateSchedule.OrderLifetime)
        {
            progress = progress with { Order = null };
        }

        switch (error.Failure)
        {
            case AcmeFailure.Unavailable:
                // The row goes to the end of the queue, in case the CA fails only for this order.
                metrics.Count(OrderOutcome.Unavailable);
                return new(
                    progress with { Problem = error.Message }, pause.Until + TimeSpan.FromSeconds(1), HasProblem: true);
            case AcmeFailure.ClosedAccount:
                metrics.Count(OrderOutcome.Failed);
                AcmeLog.Failed(log, row.Id.Subject, error.Message, pause.Until > now ? pause.Until : now);
                return new(progress with { Order = null, Problem = error.Message }, now, HasProblem: true);
            case AcmeFailure.Refused when RefusedNames.In(error.Problem, ordered) is { Count: > 0 } rejected:
                return CertificateSchedule.Rejected(progress, rejected, row.Issued, now);
            case AcmeFailure.Refused when RefusedNames.IsAboutName(error.Problem):
                return CertificateSchedule.Rejected(
                    progress, RefusedNames.Suspect(error.Problem!, ordered, progress, row.Issued), row.Issued, now);
            case AcmeFailure.RateLimited:
                // A tenant's next request to renew is measured from this time.
                progress = progress with { LastOrder = now };
                break;
            case AcmeFailure.UnknownAccount:
                await accounts.SaveRegistrationAsync("", "", cancellationToken);
                break;
        }

        var isLimited = error.Failure == AcmeFailure.RateLimited;
        var keepsOrder = isLimited || error.Failure == AcmeFailure.Temporary;
        var step = CertificateSchedule.Failed(
            keepsOrder ? progress : progress with { Order = null }, error.Message,
            error.RetryAfter ?? (isLimited ? AuthorityBackoff.RateLimitDelay : null), row.Issued, now);
        if (error.Failure == AcmeFailure.UnknownAccount && progress.Failures == 0)
        {
            step = step with { Progress = step.Progress with { RetryAt = null }, Due = now };
        }

        metrics.Count(isLimited ? OrderOutcome.RateLimited : OrderOutcome.Failed);
        AcmeLog.Failed(log, row.Id.Subject, error.Message, step.Due);
        return step;
    }

    private async Task<AcmePause> PauseAsync(AcmeException error, string subject, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        var (old, pause) = await accounts.ChangePauseAsync(
            pause => AuthorityBackoff.After(pause, error, subject, now), cancellationToken);
        if (pause.Until > now && old.Until <= now)
        {
            AcmeLog.Paused(log, pause.Until, pause.Problem);
        }

        return pause;
    }
}
