using System.Globalization;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Translations;
using MailCluster.Admin.Access.Recovery;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Translations;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Usage;

/// <summary>
/// Warns the webhooks and the administrators of a tenant whose storage is nearly full. It is a job, so that it costs a
/// delivery nothing, and also notices uploads, imports and downgrades.
/// </summary>
/// <param name="services">Provides what mail to a recovery address needs, which is created at its first use.</param>
internal sealed class StorageWarnings(
    StorageWarningStore store, MailboxOwners owners, SenderReports reports, Spool spool, IBodyStore bodies,
    SystemMail mail, IServiceProvider services, TimeProvider time)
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

        foreach (var mailbox in await store.ListRecipientsAsync(tenant.Id, (long)Role.TenantAdministrator, cancel))
        {
            if (await owners.FindAsync(new(mailbox)) is { } user && user.Allows(MailboxAction.WarnOfQuota)
                && !await spool.AcceptAsync(Write(tenant, user)))
            {
                return;
            }
        }

        foreach (var administrator in await store.ListRemoteAsync(tenant.Id, (long)Role.TenantAdministrator, cancel))
        {
            await WarnRemoteAsync(tenant, new(null, administrator), cancel);
        }

        await store.SetMailedAsync(tenant.Id, cancel);
    }

    /// <summary>A limit refuses the message only if the address has had several warnings recently.</summary>
    private async Task WarnRemoteAsync(TenantLevel tenant, Invitee person, CancellationToken cancel)
    {
        var state = await services.GetRequiredService<RecoveryStore>().FindAsync(person, cancel);
        var rules = services.GetRequiredService<LinkRules>();
        if (!state.IsForbidden && (await rules.ResolveAsync(person, state.Confirmed, cancel)).Value is { } to)
        {
            _ = await services.GetRequiredService<AccountMail>().SendAsync(
                new(AccountMailKind.Storage, person, state, to) { Text = language => TextOf(tenant, language) },
                cancel);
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

    private SpoolPlan Write(TenantLevel tenant, AccountRecord user)
    {
        var language = mail.LanguageOf(user);
        var body = bodies.NextId();
        var now = time.GetUtcNow();
        var (subject, text) = TextOf(tenant, language);
        var message = mail.Write(
            language, $"{AddressName.Postmaster}@{user.DomainName}", user.Address, subject, text, body, now);
        return reports.MailOf(
            message, body, new([user.Id.Mailbox]), now, MailOrigin.Generated(OriginKind.Notice, user.Tenant, user.Id));
    }
}
