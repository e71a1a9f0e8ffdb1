using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores;
using Microsoft.Extensions.Hosting;

namespace MailCluster.Admin.Audit;

/// <summary>The retention limits of the audit log.</summary>
internal sealed record AuditLimits(TimeSpan KeepFor, int PerTenantMax)
{
    public static AuditLimits Default { get; } = new(TimeSpan.FromDays(400), 1_000_000);
}

/// <summary>Trims the audit log every few hours. Several nodes may do so at once.</summary>
internal sealed class AuditRetention(AuditLog log, AuditLimits limits, TimeProvider time) : BackgroundService
{
    private static readonly TimeSpan s_afterStart = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan s_interval = TimeSpan.FromHours(6);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(s_afterStart, time);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            try
            {
                await log.TrimAsync(limits.KeepFor, limits.PerTenantMax, stoppingToken);
                timer.Period = s_interval;
            }
            catch (StoreUnavailableException)
            {
                // The store logs its outage.
                timer.Period = s_afterStart;
            }
        }
    }
}
