using System.Globalization;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Recovery;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Translations;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Usage;

/// <summary>
/// Warns the webhooks and the administrators of a tenant whose storage is nearly full. It is a job, so that it costs a
/// delivery nothing, and also notices uploads, imports and downgrades.
/// </summary>
internal sealed class StorageWarnings(StorageWarningStore store, TenantNotices notices, TimeProvider time)
{
    private const int BatchTenants = 500;

    /// <summary>It spreads the reads of a large host, and the warnings after a plan has shrunk.</summary>
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);

    public Job CreateJob() => new("tenant-storage", JobScope.Cluster, TimeSpan.FromMinutes(1), CheckAsync)
    {
        FirstDelay = TimeSpan.FromSeconds(30),
    };

    private async Task<JobStep> CheckAsync(string position, CancellationToken cancel)
    {
        var after = position.Length == 0 ? 0 : long.Parse(position, CultureInfo.InvariantCulture);
        var tenants = await store.ListAsync(after, BatchTenants, cancel);
        foreach (var tenant in tenants)
        {
            var isNearlyFull = TenantStorage.IsNearlyFull(tenant.Used, tenant.Limit, tenant.IsMarked);
            if (isNearlyFull && !tenant.IsMailed)
            {
                await WarnAsync(tenant, cancel);
            }
            else if (!isNearlyFull && tenant.IsMarked)
            {
                await store.ClearAsync(tenant.Id, cancel);
            }
        }

        return tenants.Length < BatchTenants ? JobStep.Done
            : JobStep.More(tenants[^1].Id.Value.ToString(CultureInfo.InvariantCulture), s_pause);
    }

    /// <summary>The event is queued exactly once. After a failure, the next run repeats the mail.</summary>
    private async Task WarnAsync(TenantLevel tenant, CancellationToken cancel)
    {
        var happened = new WebhookEvent(
            EventKinds.TenantNearlyFull, tenant.Id, time.GetUtcNow(), ("usedOctets", tenant.Used),
            ("limitOctets", tenant.Limit));
        if (!tenant.IsMarked && !await store.MarkAsync(happened, cancel))
        {
            return;
        }

        if (await notices.SendToAdministratorsAsync(
            tenant.Id, AccountMailKind.Storage, language => TextOf(tenant, language), cancel))
        {
            await store.SetMailedAsync(tenant.Id, cancel);
        }
    }

    private static (string Subject, string[] Text) TextOf(TenantLevel tenant, Language language)
    {
        var limit = tenant.Limit!.Value;
        return (
            language.Text(
                "The storage of {tenant} is {percent} % full", tenant.Name,
                language.Number(StorageText.Percent(tenant.Used, limit))),
            [
                language.Paragraph(
                    "The mailboxes of {tenant} are using {used} of the {limit} that they share.", tenant.Name,
                    language.Size(tenant.Used), language.Size(limit)),
                language.Paragraph("When the storage is full, new mail will be refused for all users."),
                language.Paragraph("Ask your users to delete old messages, or ask your provider for more storage."),
            ]);
    }
}
