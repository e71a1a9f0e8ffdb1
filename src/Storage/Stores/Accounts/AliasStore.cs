using System.Collections.Immutable;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores.Accounts;

internal sealed class AliasStore(ISqlEngine engine)
{
    /// <summary>Replaces the targets in one commit, so that no mail finds the alias missing.</summary>
    /// <returns>NotFound if the alias has been removed.</returns>
    public Task<DirectoryChange> SetTargetsAsync(
        AliasRecord alias, ImmutableArray<string> targets, CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.Of(alias.Domain), ChangeNotice.OfAddress($"{alias.LocalPart}@{alias.DomainName}"),
        async session =>
        {
            var change = await session.DeleteAliasAsync(alias.Domain, Folded.LocalPart(alias.LocalPart))
                .ConfigureAwait(false);
            if (change == DirectoryChange.Done)
            {
                await session.InsertAliasesAsync(alias.Domain, [(alias.LocalPart, targets)]).ConfigureAwait(false);
            }

            return change;
        },
        cancellationToken);
}
