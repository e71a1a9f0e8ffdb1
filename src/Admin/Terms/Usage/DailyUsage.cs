using System.Globalization;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Jobs;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Usage;

/// <summary>Samples the usage of all tenants every hour, and deletes old days.</summary>
internal sealed class DailyUsage(DailyUsageStore store, SentRecorder sent, TimeProvider time)
{
    /// <summary>A yearly invoice can still be checked a month later.</summary>
    public const int DaysKept = 400;

    private const int BatchRows = 500;

    public DateOnly Today => DateOnly.FromDateTime(time.GetUtcNow().UtcDateTime);

    public Job[] CreateJobs() =>
    [
        new("daily-usage", JobScope.Cluster, TimeSpan.FromHours(1), SampleAsync)
        {
            FirstDelay = TimeSpan.FromMinutes(1),
            CanWait = true,
        },
        new("daily-usage-expiry", JobScope.Cluster, TimeSpan.FromHours(6), TrimAsync)
        {
            FirstDelay = TimeSpan.FromMinutes(10),
        },
    ];

    /// <summary>Samples one tenant before a removal. It writes, so call it before the audit entry is started.</summary>
    public async Task RecordAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        await sent.FlushAsync();
        await store.SampleAsync(Today, tenant.Value, tenant.Value, cancellationToken);
    }

    private async Task<JobStep> SampleAsync(string position, CancellationToken cancellationToken)
    {
        var first = position.Length == 0 ? 0 : long.Parse(position, CultureInfo.InvariantCulture);
        if (await store.FindBatchEndAsync(first, BatchRows, cancellationToken) is not { } last)
        {
            return JobStep.Done;
        }

        await store.SampleAsync(Today, first, last, cancellationToken);
        return JobStep.More((last + 1).ToString(CultureInfo.InvariantCulture));
    }

    private async Task<JobStep> TrimAsync(string position, CancellationToken cancellationToken) =>
        JobStep.MoreIf(await store.TrimAsync(Today.AddDays(-DaysKept), BatchRows, cancellationToken) == BatchRows);
}
