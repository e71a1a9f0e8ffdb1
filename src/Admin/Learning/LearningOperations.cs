using MailCluster.Actors.JunkControl;
using MailCluster.Admin.Operations;
using MailCluster.Intake.JunkControl;
using MailCluster.Storage.Stores.Learning;

namespace MailCluster.Admin.Learning;

/// <summary>Shows what the junk filters have learned, and lets a tenant opt out.</summary>
internal sealed class LearningOperations(
    CallerDirectory lookup, JunkOptions options, LessonStore lessons, JunkModelStore models, JunkClassifier classifier,
    TimeProvider time)
{
    public async Task<Outcome<LearningView>> ShowAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        var counts = await lessons.CountAsync(time.GetUtcNow(), cancellationToken);
        var state = !options.Classifies ? "off" : classifier.Model?.Audience.Value switch
        {
            null => "learning",
            0 => "active for everybody",
            > 0 => "active for one user",
            _ => "active for one tenant",
        };
        return new LearningView(
            state, counts.Junk, counts.Wanted, options.LessonsMin, options.Classifies ? counts.Waiting : 0,
            options.RspamdUrl is null ? null : counts.Unsent, options.TrustsCorrespondents);
    }

    public Task<Outcome<LearningSetting>> FindAsync(Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancellationToken).RunAsync<LearningSetting>(
            async tenant => new LearningSetting(!await models.OptedOut.ContainsAsync(tenant.Id.Value)));

    public Task<Refusal?> SetAsync(Caller caller, string name, bool isOn, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync(async tenant =>
        {
            using var audit = caller.Audit("junk-learning.set", tenant.Id, tenant.Name).Set("enabled", !isOn, isOn);
            await models.SetOptedOutAsync(tenant.Id, !isOn, cancellationToken);
            return (Refusal?)null;
        });
}
