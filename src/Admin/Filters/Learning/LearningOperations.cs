using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Profiles;
using MailCluster.Admin.Operations;
using MailCluster.Intake.JunkControl;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Admin.Filters.Learning;

/// <summary>Shows what the junk filters have learned, and lets a tenant opt out.</summary>
internal sealed class LearningOperations(
    CallerDirectory lookup, JunkOptions options, LessonStore lessons, JunkModelStore models, JunkClassifier classifier,
    FilingStore filings, MailProfiles profiles, TimeProvider time)
{
    /// <summary>The doctor command calls this too, without a node.</summary>
    public static async Task<RescueView> ReadRescuesAsync(
        FilingStore filings, JunkOptions options, CancellationToken cancellationToken)
    {
        var rates = await filings.ReadRatesAsync(options.Threshold, cancellationToken);
        var raised = await filings.ListNamesAsync(rates.RaisedTenants.Take(RescueView.TenantsMax), cancellationToken);
        return new(rates.Total.Filed, rates.Total.Rescued, rates.HostThreshold, options.Threshold, raised);
    }

    public async Task<Outcome<LearningView>> ShowAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        var counts = await lessons.CountAsync(time.GetUtcNow(), cancellationToken);
        var state = !options.Classifies ? "off" : classifier.Loaded?.Model?.Audience.Value switch
        {
            null => "learning",
            0 => "active for everybody",
            > 0 => "active for one user",
            _ => "active for one tenant",
        };
        return new LearningView(
            state, counts.Junk, counts.Wanted, options.LessonsMin, options.Classifies ? counts.Waiting : 0,
            options.RspamdUrl is null ? null : counts.Unsent, options.TrustsCorrespondents,
            options.Classifies ? await ReadRescuesAsync(filings, options, cancellationToken) : null);
    }

    public Task<Outcome<TenantLearningView>> FindAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancellationToken).RunAsync<TenantLearningView>(
            async tenant => new TenantLearningView(
                await profiles.GetAsync(tenant.Id) is { IsLearningOff: false },
                classifier.Loaded is { Rates: var rates } && await filings.ReadAsync(tenant.Id, cancellationToken)
                    is var own ? new(own.Filed, own.Rescued, rates.ThresholdOf(tenant.Id), options.Threshold, [])
                    : null));

    public Task<Refusal?> SetAsync(Caller caller, string name, bool isOn, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync(async tenant =>
        {
            using var audit = caller.Audit("junk-learning.set", tenant.Id, tenant.Name).Set("enabled", !isOn, isOn);
            await models.SetOptedOutAsync(tenant.Id, !isOn, cancellationToken);
            return (Refusal?)null;
        });
}
