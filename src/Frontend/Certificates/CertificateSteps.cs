using MailCluster.Remote.Acme;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores;

namespace MailCluster.Frontend.Certificates;

/// <summary>Takes the next step for one claimed certificate: a DNS check, a new order, or a step of an order.</summary>
internal sealed class CertificateSteps(
    AcmeHttp http, AcmeAccountStore accounts, NameChecker names, OrderSteps orders, CertificateSchedule schedule,
    AcmeSettings settings, SecretProtector secrets, AcmeMetrics metrics, TimeProvider time,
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

        string[] wanted = [];
        if (progress.Order is null)
        {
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

    public void Dispose() => _registering.Dispose();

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
        client.AccountUrl = IsRegistered(account) ? account.Url : await RegisterAsync(client, cancellationToken);
        var step = progress.Order is not null
            ? await orders.AdvanceAsync(client, row, progress, cancellationToken)
            : await PlaceAsync(client, progress, wanted, cancellationToken);
        if (step is not null && account.Pause != AcmePause.None)
        {
            _ = await accounts.ChangePauseAsync(
                pause => AuthorityBackoff.AfterSuccess(pause, time.GetUtcNow()), cancellationToken);
        }

        // Without a step, the pace allows no order. The row stays due, and is not claimed until an order is allowed.
        return step ?? new(progress, row.Due, progress.Problem is not null);
    }

    private async Task<CertificateStep?> PlaceAsync(
        AcmeClient client, CertificateProgress progress, string[] wanted, CancellationToken cancellationToken)
    {
        // A CA that is down must not use up the orders that the pace allows.
        _ = await client.DirectoryAsync(cancellationToken);
        if (!await accounts.TryReserveOrderAsync(time.GetUtcNow(), cancellationToken))
        {
            return null;
        }

        var reply = await client.PlaceOrderAsync(wanted, cancellationToken);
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
        catch (AcmeException e)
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
        var rejected = (error.Problem?.Subproblems ?? [])
            .Where(problem => problem?.Identifier is { } name && wanted.Contains(name.Value))
            .DistinctBy(static problem => problem.Identifier!.Value)
            .ToDictionary(
                static problem => problem.Identifier!.Value,
                static problem => $"The CA refuses the name ({problem.Describe()}).");
        switch (error.Failure)
        {
            case AcmeFailure.Unavailable:
                // The row goes to the end of the queue, in case the CA fails only for this order.
                metrics.Count(OrderOutcome.Unavailable);
                return new(
                    progress with { Problem = error.Message }, pause.Until + TimeSpan.FromSeconds(1), HasProblem: true);
            case AcmeFailure.Refused when rejected.Count > 0:
                return CertificateSchedule.Rejected(progress, rejected, row.Issued, now);
            case AcmeFailure.UnknownAccount:
                await accounts.SaveRegistrationAsync("", "", cancellationToken);
                break;
        }

        var isLimited = error.Failure == AcmeFailure.RateLimited;
        var keepsOrder = isLimited || (error.Failure == AcmeFailure.Temporary
            && now - progress.Order?.Placed < CertificateSchedule.OrderLifetime);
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
