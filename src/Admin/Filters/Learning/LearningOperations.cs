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
        var state = DescribeClassifier();
        RescueView? rescues = null;
        if (options.Classifies)
        {
            rescues = await ReadRescuesAsync(filings, options, cancellationToken);
        }

        var waiting = options.Classifies ? counts.Waiting : 0;
        return new LearningView(
            state, counts.Junk, counts.Wanted, options.LessonsMin, waiting,
            options.RspamdUrl is null ? null : counts.Unsent, options.TrustsCorrespondents, rescues);
    }

    public Task<Outcome<TenantLearningView>> FindAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancellationToken)
        .RunAsync<TenantLearningView>(async tenant =>
        {
            var isEnabled = await profiles.GetAsync(tenant.Id) is { IsLearningOff: false };
            if (classifier.Loaded is not { } loaded)
            {
                return new TenantLearningView(isEnabled, null);
            }

            var own = await filings.ReadAsync(tenant.Id, cancellationToken);
            var threshold = loaded.Rates.ThresholdOf(tenant.Id);
            return new TenantLearningView(isEnabled, new(own.Filed, own.Rescued, threshold, options.Threshold, []));
        });

    public Task<Refusal?> SetAsync(Caller caller, string name, bool isOn, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync(async tenant =>
        {
            using var audit = caller.Audit("junk-learning.set", tenant.Id, tenant.Name).Set("enabled", !isOn, isOn);
            await models.SetOptedOutAsync(tenant.Id, !isOn, cancellationToken);
            return (Refusal?)null;
        });

    private string DescribeClassifier()
    {
        if (!options.Classifies)
        {
            return "off";
        }

        return classifier.Loaded?.Model?.Audience.Value switch
        {
            null => "learning",
            0 => "active for everybody",
            > 0 => "active for one user",
            _ => "active for one tenant",
        };
    }
}
