using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Recovery;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Translations;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>
/// Tells the people whose recovery address or archive has stopped working, because its domain's mail is now delivered
/// here. The mailbox here may be somebody else's, so it gets neither links nor copies.
/// </summary>
/// <param name="services">Provides the rules for links and archives, which are created at their first use.</param>
internal sealed class LostAddresses(
    LostAddressStore store, AccountDirectory directory, TenantNotices notices, IServiceProvider services)
{
    private const int BatchRows = 50;

    public Job CreateJob() => new("lost-addresses", JobScope.Cluster, Job.IdleInterval, (_, stop) => RunAsync(stop))
    {
        Trigger = JobTrigger.Settings,

        // An import sets the routing just after it has added the domain.
        WakeDelay = TimeSpan.FromSeconds(1),
    };

    private static (string, string[]) TextOf(Language language, Invitee person, string address) => (
        language.Text("A recovery address no longer works"),
        [
            language.Paragraph(
                "The address {address} can no longer reset the password of {name}, because the mail of its domain has "
                + "moved to this host.", address, person.Name),
            language.Paragraph("Log in to the console, and confirm this address again or enter another one."),
        ]);

    private static (string, string[]) TextOf(Language language, RemoteArchive archive) => (
        language.Text("The archive of {tenant} gets no more mail", archive.TenantName),
        [
            language.Paragraph(
                "Copies are no longer sent to {address}, because the mail of its domain has moved to this host.",
                archive.Address),
            language.Paragraph("Log in to the console, and enter another archive address."),
        ]);

    private static void RequireQueued(bool isQueued)
    {
        if (!isQueued)
        {
            throw new StoreUnavailableException("A notice could not be queued.");
        }
    }

    private async Task<JobStep> RunAsync(CancellationToken cancel)
    {
        if (await store.FindMarkedAsync(cancel) is not { } marked)
        {
            return JobStep.Done;
        }

        var isMore = await directory.FindHostedAsync(marked.Name, cancel) is { } domain
            && await TellAsync(domain, cancel);
        if (!isMore)
        {
            await store.UnmarkAsync(marked, cancel);
        }

        return JobStep.More();
    }

    /// <returns>True if further people must be told.</returns>
    private async Task<bool> TellAsync(DomainRecord domain, CancellationToken cancel)
    {
        // Without a resolver, mail is local only for the moment. The first lookup that succeeds marks the domain again.
        var reason = await directory.RouteAsync(domain, default);
        if (reason == RoutingReason.NoResolver)
        {
            return false;
        }

        // The domain's own tenant can lose an archive while the mail of others still follows the MX.
        var archives = await store.ListArchivesAsync(
            domain.Name, reason.IsLocal() ? null : domain.Tenant, BatchRows, cancel);
        var toldArchives = 0;
        foreach (var archive in archives)
        {
            toldArchives += await TellAsync(archive, cancel) ? 1 : 0;
        }

        if (!reason.IsLocal())
        {
            return false;
        }

        var addresses = await store.ListRecoveryAsync(domain.Name, BatchRows, cancel);
        foreach (var recovery in addresses)
        {
            await TellAsync(recovery, cancel);
        }

        return addresses.Count == BatchRows || (archives.Length == BatchRows && toldArchives > 0);
    }

    /// <returns>False if the archive still works.</returns>
    private async Task<bool> TellAsync(RemoteArchive archive, CancellationToken cancel)
    {
        var copies = services.GetRequiredService<ArchiveCopies>();
        if (await copies.FindProblemAsync(new(archive.Tenant, archive.Address, IsRemote: true)) is null)
        {
            return false;
        }

        RequireQueued(await notices.SendToAdministratorsAsync(
            archive.Tenant, AccountMailKind.Loss, language => TextOf(language, archive), cancel));
        await store.SetToldAsync(archive, cancel);
        return true;
    }

    private async Task TellAsync(RemoteRecovery recovery, CancellationToken cancel)
    {
        if (recovery.Person is { Tenant: { } tenant } person && await IsLostAsync(person, recovery.Address, cancel))
        {
            var reader = person.User;
            if (person.Administrator?.User is { } address)
            {
                reader = await directory.FindLoginAsync(address, cancel);
            }

            // An administrator without a mailbox has no other address, so the tenant's other administrators are told.
            NoticeText text = language => TextOf(language, person, recovery.Address);
            if (reader is null)
            {
                RequireQueued(await notices.SendToAdministratorsAsync(tenant, AccountMailKind.Loss, text, cancel));
            }
            else
            {
                RequireQueued(await notices.SendAsync(reader, text));
            }
        }

        await store.SetToldAsync(recovery, cancel);
    }

    private async Task<bool> IsLostAsync(Invitee person, string address, CancellationToken cancel)
    {
        var rules = services.GetRequiredService<LinkRules>();
        var target = await rules.ResolveAsync(person, new RecoveryAddress(address, Holder: 0), cancel);
        return target.IsRefused;
    }
}
