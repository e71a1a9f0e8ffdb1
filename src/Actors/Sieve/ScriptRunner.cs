using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Shared;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Sieve;

/// <summary>How much a run may cost before it is given up.</summary>
internal enum RunEffort
{
    /// <summary>About a millisecond of CPU. The message is not committed yet, and others may overtake it.</summary>
    Quick,

    /// <summary>Any amount of CPU within the limit. The message is not committed yet.</summary>
    Thorough,

    /// <summary>The run is never given up.</summary>
    Complete,
}

/// <summary>
/// Finds the scripts of a mailbox and runs them, supplying the data that they need. It writes nothing.
/// </summary>
/// <remarks>The methods throw <see cref="Storage.StoreUnavailableException"/>.</remarks>
internal sealed class ScriptRunner(
    ScriptCache scripts, ISieveDeliveryStore store, ISieveContent content, FolderTargets folders, MailboxQuotas quotas,
    AccountDirectory directory, MailboxOwners owners, HeavyWork heavy, SieveHost host, TimeProvider time)
{
    private const long QuickWork = 1_000_000;

    /// <summary>Decoding a larger message is heavy work.</summary>
    private const int QuickBodyBytesMax = 16 * 1024;

    /// <summary>A quick run is repeated at most this often for missing data.</summary>
    private const int QuickNeedsMax = 8;

    /// <summary>Returns null if no script applies to the mailbox, or if the mailbox does not exist.</summary>
    public async ValueTask<FilteredMailbox?> FindAsync(MailboxId mailbox)
    {
        // RCPT has just put the user's address and domain into their caches.
        if (!await scripts.MayFilterAsync(mailbox)
            || await quotas.FindAsync(mailbox, CancellationToken.None) is not { } user)
        {
            return null;
        }

        var domain = user.Address[(user.Address.LastIndexOf('@') + 1)..];
        var tenant = await directory.FindTenantAsync(domain, CancellationToken.None) ?? default;
        var share = new HeavyWork.Share(tenant, mailbox);
        var ofHost = await scripts.FindActiveAsync(SieveOwner.Host, share);
        var ofTenant = tenant == default ? null : await scripts.FindActiveAsync(SieveOwner.Of(tenant), share);
        var own = await UnlessStoppedAsync(await scripts.FindActiveAsync(SieveOwner.Of(mailbox), share), tenant);
        return (ofHost ?? ofTenant ?? own) is null ? null : new(
            mailbox, tenant, user.Address,
            (ofHost ?? ofTenant) is null ? [own!] : [.. new[] { ofHost, ofTenant, own }.OfType<SieveScript>()]);
    }

    /// <param name="recipient">The address in RCPT.</param>
    /// <returns>Null if the run needs more than this effort.</returns>
    public async ValueTask<SieveResult?> RunAsync(
        FilteredMailbox mailbox, FilteredMessage message, string recipient, RunEffort effort)
    {
        var quick = NewInput(mailbox, message, recipient, QuickWork);
        var result = await RunAsync(mailbox, message, quick, effort, isQuick: true);
        return result is null && effort != RunEffort.Quick
            ? await RunHeavyAsync(mailbox, message, recipient, effort) : result;
    }

    private ValueTask<SieveResult?> RunHeavyAsync(
        FilteredMailbox mailbox, FilteredMessage message, string recipient, RunEffort effort) => heavy.RunAsync(
        mailbox.Share,
        () => RunAsync(
            mailbox, message, NewInput(mailbox, message, recipient, SieveLimits.Work), effort, isQuick: false));

    /// <summary>Scripts see the header and the size that the local copy will have.</summary>
    private SieveInput NewInput(FilteredMailbox mailbox, FilteredMessage message, string recipient, long work)
    {
        var fields = mailbox.FieldsFor(recipient);
        return new(
            message.Header.WithDelivery(fields), message.Stored.WireOctets + Encoding.UTF8.GetByteCount(fields),
            message.Sender, recipient, time.GetLocalNow())
        {
            AliasTarget = message.AliasTarget,
            SpamPercent = message.SpamPercent,
            Body = message.Body,
            Work = new(work),
            Environment = name => name switch
            {
                "host" => host.Name,
                "domain" => mailbox.Address[(mailbox.Address.LastIndexOf('@') + 1)..],
                "version" => ProgramVersion.Short,
                _ => null,
            },
        };
    }

    private async ValueTask<SieveResult?> RunAsync(
        FilteredMailbox mailbox, FilteredMessage message, SieveInput input, RunEffort effort, bool isQuick)
    {
        for (var needs = 0; !isQuick || needs <= QuickNeedsMax; needs++)
        {
            var result = SieveInterpreter.Run(mailbox.Scripts, input);
            switch (result.Need)
            {
                case null:
                    return isQuick && input.Work.IsExhausted ? null : result;

                // Only the spool delivers to a mailbox one message at a time, and can read a whole large message.
                case SieveNeed.Duplicate when effort != RunEffort.Complete:
                case SieveNeed.Body when effort != RunEffort.Complete && !message.IsWhole:
                case SieveNeed.Body when isQuick && message.Stored.Octets > QuickBodyBytesMax:
                    return null;
                case SieveNeed.Body:
                    input.Body = await content.ReadBodyAsync(message);

                    // A large body is not kept, because many messages wait for their commits at once.
                    message.Body = isQuick ? input.Body : null;
                    break;
                case SieveNeed.Duplicate duplicate:
                    input.Duplicates[duplicate.Key] = await store.HasMarkAsync(mailbox.Id, duplicate.Key, input.Now);
                    break;
                case SieveNeed.Folders:
                    input.Folders = await folders.ListAsync(mailbox.Id);
                    break;
                case SieveNeed.Script included:
                    input.Scripts[included] =
                        await FindIncludedAsync(mailbox, included, isQuick ? mailbox.Share : null);
                    break;
            }
        }

        return null;
    }

    /// <summary>A script that a contained person has set up in another user's mailbox does nothing.</summary>
    private async ValueTask<SieveScript?> UnlessStoppedAsync(SieveScript? script, TenantId tenant) =>
        script is { Persons.IsEmpty: false }
        && (await owners.FindPersonsAsync(script.Persons, tenant)).State.IsContained
            ? script with { Commands = [] } : script;

    /// <summary>":global" names a script of the tenant or, failing that, of the host (RFC 6609 §3.2).</summary>
    public async ValueTask<SieveScript?> FindIncludedAsync(
        FilteredMailbox mailbox, SieveNeed.Script included, HeavyWork.Share? share) =>
        !SieveScript.IsName(included.Name) ? null : included switch
        {
            { From: SieveLevel.Host } => await scripts.FindAsync(SieveOwner.Host, included.Name, share),
            { From: SieveLevel.User, IsGlobal: false } => await UnlessStoppedAsync(
                await scripts.FindAsync(SieveOwner.Of(mailbox.Id), included.Name, share), mailbox.Tenant),
            _ => await scripts.FindAsync(SieveOwner.Of(mailbox.Tenant), included.Name, share)
                ?? (included.IsGlobal ? await scripts.FindAsync(SieveOwner.Host, included.Name, share) : null),
        };
}

/// <param name="Name">The host name that the node gives in EHLO.</param>
internal sealed record SieveHost(string Name);
