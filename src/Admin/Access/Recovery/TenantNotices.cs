using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Translations;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>Writes a notice in its reader's language.</summary>
internal delegate (string Subject, string[] Text) NoticeText(Language language);

/// <summary>Sends the notices of jobs to a user, or to the administrators of a tenant.</summary>
/// <param name="services">Provides what mail to a recovery address needs, which is created at its first use.</param>
internal sealed class TenantNotices(
    StorageWarningStore store, MailboxOwners owners, SenderReports reports, Spool spool, IBodyStore bodies,
    IServiceProvider services, TimeProvider time)
{
    /// <summary>An administrator without a mailbox gets the notice at the recovery address.</summary>
    /// <param name="kind">The limits that apply to mail for a recovery address.</param>
    /// <returns>False if a notice could not be queued, so that the caller must repeat the call.</returns>
    public async Task<bool> SendToAdministratorsAsync(
        TenantId tenant, AccountMailKind kind, NoticeText text, CancellationToken cancel)
    {
        foreach (var mailbox in await store.ListRecipientsAsync(tenant, (long)Role.TenantAdministrator, cancel))
        {
            if (await owners.FindAsync(new(mailbox)) is { } user && user.Allows(MailboxAction.WarnOfQuota)
                && !await SendAsync(user, text))
            {
                return false;
            }
        }

        foreach (var administrator in await store.ListRemoteAsync(tenant, (long)Role.TenantAdministrator, cancel))
        {
            await SendRemoteAsync(new(null, administrator), kind, text, cancel);
        }

        return true;
    }

    /// <summary>The notice stays in the user's mailbox. It waits in the queue while the mailbox is moving.</summary>
    /// <returns>False if the notice could not be queued.</returns>
    public async Task<bool> SendAsync(AccountRecord user, NoticeText text)
    {
        var language = reports.Mail.LanguageOf(user);
        var body = bodies.NextId();
        var now = time.GetUtcNow();
        var (subject, paragraphs) = text(language);
        var message = reports.Mail.Write(
            language, $"{AddressName.Postmaster}@{user.DomainName}", user.Address, subject, paragraphs, body, now);
        var origin = MailOrigin.Generated(OriginKind.Notice, user.Tenant, user.Id);
        return await spool.AcceptAsync(reports.MailOf(message, body, new([user.Id.Mailbox]), now, origin));
    }

    /// <summary>A limit refuses the message only if the address has had several such notices recently.</summary>
    private async Task SendRemoteAsync(Invitee person, AccountMailKind kind, NoticeText text, CancellationToken cancel)
    {
        var state = await services.GetRequiredService<RecoveryStore>().FindAsync(person, cancel);
        var rules = services.GetRequiredService<LinkRules>();
        if (!state.IsForbidden && (await rules.ResolveAsync(person, state.Confirmed, cancel)).Value is { } to)
        {
            var message = new AccountMessage(kind, person, state, to) { Text = text.Invoke };
            _ = await services.GetRequiredService<AccountMail>().SendAsync(message, cancel);
        }
    }
}
