using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Migration.UserImports;

/// <summary>Keeps a tenant from using an import to give a mailbox more storage than its domain allows.</summary>
internal sealed class ImportQuotas(
    CallerDirectory lookup, IQuotaStore store, MailboxQuotas quotas)
{
    public async Task CheckAsync(
        Caller caller, ImmutableArray<ImportedUser> users, List<ImportNote> faults, CancellationToken cancellationToken)
    {
        foreach (var domain in users.Where(user => !caller.IsHost && user.StorageOctets is not null)
            .GroupBy(static user => user.Domain))
        {
            if (await lookup.FindDomainAsync(caller, domain.Key, cancellationToken) is { } owned
                && await store.FindAsync(new LimitTarget.Domain(owned.Name), cancellationToken) is { } levels)
            {
                faults.AddRange(
                    from user in domain
                    where !quotas.ByParty(levels).Storage.HostAllows(user.StorageOctets)
                    select new ImportNote(
                        user.Line, $"the quota is above that of {owned.Name}, and only the host can raise it"));
            }
            else
            {
                // The import itself may still find the domain, by the spelling of another row.
                faults.Add(new(domain.First().Line, $"a quota needs an active domain, and {domain.Key} is not one"));
            }
        }
    }
}
