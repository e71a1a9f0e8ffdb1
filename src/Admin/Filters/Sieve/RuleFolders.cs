using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Admin.Filters.Sieve;

/// <summary>Lists the folders that the rule editor offers.</summary>
internal sealed class RuleFolders(CallerDirectory lookup, IMailStore store)
{
    private static readonly string[] s_standard = ["INBOX", .. SpecialUses.All.Select(static use => use[1..])];

    /// <summary>A tenant, the host and a mailbox that no client has opened yet get the standard folders.</summary>
    public async Task<Outcome<string[]>> ListAsync(
        Caller caller, SieveScope scope, CancellationToken cancellationToken) =>
        scope.User is null ? s_standard
        : await lookup.User(caller, SieveOperations.PermissionFor(scope, changes: true), scope.User, cancellationToken)
            .RunAsync<string[]>(async user =>
            {
                var found = await store.Folders.ListAsync(user.Id.Mailbox, withCounts: false, cancellationToken);
                return (found?.Folders ?? []).Select(static folder => folder.Name)
                    .Union(found is { IsNew: false } ? [] : s_standard).OrderBy(static name => name != "INBOX")
                    .ThenBy(static name => name, StringComparer.OrdinalIgnoreCase).ToArray();
            });
}
