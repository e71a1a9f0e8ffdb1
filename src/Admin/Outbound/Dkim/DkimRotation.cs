using System.Security.Cryptography;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Outbound.Dkim;

namespace MailCluster.Admin.Outbound.Dkim;

/// <summary>Rotates DKIM keys on schedule, one domain at a time.</summary>
internal sealed partial class DkimRotation(
    ISqlEngine engine, IServiceProvider services, TimeProvider time, ILogger<DkimRotation> log)
{
    /// <summary>How often DNS is checked for a pending key. Work that failed is retried after this time too.</summary>
    private static readonly TimeSpan PendingInterval = TimeSpan.FromHours(1);

    private static readonly TimeSpan IdleInterval = TimeSpan.FromDays(1);

    /// <summary>Separates domains, because a changed key makes all nodes reload their directory caches.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private static readonly Caller JobCaller = Caller.Job("DKIM rotation");

    private readonly DkimRotationStore _rotations = new(engine);

    public Job CreateJob() => new("dkim-rotation", JobScope.Cluster, Job.IdleInterval, RunBatchAsync)
    {
        FirstDelay = Pause, Trigger = JobTrigger.Settings, WakeDelay = Pause,
        LogFailure = defect => Failed(log, defect),
    };

    /// <summary>Handles the domain that has been due for longest, if there is one.</summary>
    /// <returns>How long nothing else is due, or null if no domain has a schedule.</returns>
    public async Task<TimeSpan?> StepAsync(CancellationToken cancellationToken)
    {
        if (await _rotations.FindNextAsync(cancellationToken) is not { } next)
        {
            return null;
        }

        var now = time.GetUtcNow();
        if (next.Due > now)
        {
            return next.Due - now;
        }

        // The retry time is set first, so that a domain that fails does not block the others.
        var retry = next with { Due = now + PendingInterval };
        if (await _rotations.TryPostponeAsync(next, retry.Due, cancellationToken)
            && await RotateAsync(next.Domain, cancellationToken))
        {
            _ = await _rotations.TryPostponeAsync(retry, now + IdleInterval, cancellationToken);
        }

        return TimeSpan.Zero;
    }

    private async Task<JobStep> RunBatchAsync(string position, CancellationToken cancellationToken) =>
        await StepAsync(cancellationToken) is not { } wait ? JobStep.Done
        : wait > TimeSpan.Zero ? JobStep.DoneFor(wait + Pause)
        : JobStep.More(pause: Pause);

    /// <returns>False if the domain has to be looked at again soon.</returns>
    private async Task<bool> RotateAsync(string name, CancellationToken cancellationToken)
    {
        var keyring = services.GetRequiredService<DkimKeyring>();
        if (await services.GetRequiredService<IDirectoryStore>().FindDomainAsync(name, cancellationToken)
            is not { } domain)
        {
            return true;
        }

        try
        {
            var before = (await keyring.ViewAsync(domain, cancellationToken)).Keys;
            await keyring.RotateAsync(JobCaller, domain, cancellationToken);
            var after = (await keyring.ViewAsync(domain, cancellationToken)).Keys;
            Report(before, after);
            return after.All(static key => key.State != DkimKeyState.Pending);
        }
        catch (CryptographicException)
        {
            Unreadable(log, name);
            return true;
        }
    }

    private void Report(IReadOnlyList<SigningKeyView> before, IReadOnlyList<SigningKeyView> after)
    {
        foreach (var key in after.Where(key => !before.Any(
            old => old.Selector == key.Selector && old.State == key.State)))
        {
            if (key.State == DkimKeyState.Pending)
            {
                Created(log, key.RecordName, key.RecordText);
            }
            else if (key.State == DkimKeyState.Signing)
            {
                Activated(log, key.RecordName);
            }
        }

        foreach (var key in before.Where(old => after.All(key => key.Selector != old.Selector)))
        {
            Removed(log, key.RecordName);
        }
    }

    [LoggerMessage(
        4110, LogLevel.Information,
        "Created a DKIM key. It signs once this TXT record is published at {Record}: {Text}")]
    private static partial void Created(ILogger log, string record, string text);

    [LoggerMessage(4111, LogLevel.Information, "Found the DKIM record {Record} in DNS. Its key now signs.")]
    private static partial void Activated(ILogger log, string record);

    [LoggerMessage(4112, LogLevel.Information, "Removed a replaced DKIM key. The record {Record} can be deleted.")]
    private static partial void Removed(ILogger log, string record);

    [LoggerMessage(
        4113, LogLevel.Warning, "The DKIM keys of {Domain} are not rotated, because one of them cannot be read.")]
    private static partial void Unreadable(ILogger log, string domain);

    [LoggerMessage(4114, LogLevel.Error, "DKIM rotation failed unexpectedly. It continues in a minute.")]
    private static partial void Failed(ILogger log, Exception defect);
}
