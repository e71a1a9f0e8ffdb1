using System.Collections.Immutable;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Intake.JunkControl;

/// <summary>Finds the recipients who would never look into their Junk folder.</summary>
internal sealed class UnseenJunk(MailboxProtocols protocols, ScriptCache scripts, TimeProvider time)
{
    /// <summary>One visit to webmail does not make an IMAP user of somebody who uses POP3 or forwards.</summary>
    private static readonly TimeSpan ImapPauseMax = TimeSpan.FromDays(7);

    /// <returns>The reason for each such user.</returns>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<Dictionary<MailboxId, string>> FindAsync(
        List<JunkReader> readers, ImmutableArray<SmtpRecipient> recipients, CancellationToken cancellationToken)
    {
        ImmutableArray<MailboxId> users = [.. readers.Select(static reader => reader.User)];
        var uses = await protocols.ListAsync(users, cancellationToken);
        var keeping = recipients.SelectMany(static to => to.Mailboxes).ToHashSet();
        var forwarding = recipients.SelectMany(static to => to.Elsewhere, static (_, far) => far.Owner).ToHashSet();
        await scripts.PrefetchAsync(users);
        Dictionary<MailboxId, string> reasons = [];
        foreach (var (tenant, user) in readers)
        {
            if (await FindReasonAsync(tenant, user) is { } reason)
            {
                reasons[user] = reason;
            }
        }

        return reasons;

        async ValueTask<string?> FindReasonAsync(TenantId tenant, MailboxId user)
        {
            if (!keeping.Contains(user))
            {
                return "the user only forwards";
            }

            if (Has(user, MailboxProtocolStore.ImapOff))
            {
                return "IMAP is off for the user";
            }

            if (Has(user, MailboxProtocols.Imap, since: time.GetUtcNow() - ImapPauseMax))
            {
                return null;
            }

            if (Has(user, MailboxProtocols.Pop3))
            {
                return "the user only uses POP3";
            }

            var forwards = forwarding.Contains(user) || await RedirectsAsync(tenant, user);
            return forwards ? "the user only forwards" : null;
        }

        bool Has(MailboxId user, string protocol, DateTimeOffset since = default) =>
            uses[user].Any(use => use.Protocol == protocol && use.At >= since);
    }

    private async ValueTask<bool> RedirectsAsync(TenantId tenant, MailboxId user) =>
        ScriptAddresses.TargetsOf(await scripts.FindActiveAsync(SieveOwner.Of(user), new(tenant, user))).Length > 0;
}
