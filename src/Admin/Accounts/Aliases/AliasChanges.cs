using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Sharing.Groups;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.Aliases;

/// <summary>Changes the targets of an existing alias.</summary>
internal sealed class AliasChanges(
    CallerDirectory lookup, IDirectoryStore directory, AliasStore store, AliasTargets aliasTargets)
{
    public async Task<Outcome<AliasView>> SetTargetsAsync(
        Caller caller, string address, IReadOnlyList<string> wanted, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ChangeTenant) ?? Check(wanted)) is { } refusal)
        {
            return refusal;
        }

        if (!MailAddressText.TrySplit(address, out var localPart, out var name, out _)
            || await directory.FindAliasAsync(localPart, name, cancellationToken) is not { } alias
            || await lookup.FindDomainAsync(caller, alias.DomainName, cancellationToken) is not { } domain)
        {
            return Refusal.NotFound("alias", address);
        }

        if (GroupOperations.RefuseAliasChange(alias) is { } owned)
        {
            return owned;
        }

        // An alias with the name of a user is that user's forwarding, in which the own address means the mailbox.
        var user = await directory.FindAccountAsync(localPart, name, cancellationToken);
        if (user is null && wanted.Any(target => DomainName.FoldAddress(target) == DomainName.FoldAddress(address)))
        {
            return Refusal.Conflict("The change is not possible", $"{address} would point to itself.");
        }

        ImmutableArray<string> targets = [.. wanted.Distinct(StringComparer.OrdinalIgnoreCase)];
        using var audit = new AuditScope(caller.Actor, "alias.change", domain.Tenant, address, user?.Id)
            .Set("targets", alias.Targets, targets);
        return !targets.SequenceEqual(alias.Targets)
            && Refusal.From(await store.SetTargetsAsync(alias, targets, cancellationToken), "alias", address)
            is { } gone
                ? gone
                : new AliasView(
                    $"{alias.LocalPart}@{alias.DomainName}", targets,
                    await aliasTargets.WarningsAsync(caller, targets, cancellationToken));
    }

    private static Refusal? Check(IReadOnlyList<string> targets) => targets.Count is 0 or > AliasTargets.CountMax
        ? Refusal.Invalid("The list of targets", $"An alias has 1 to {AliasTargets.CountMax} targets.")
        : AliasTargets.Check(targets, mayBeCatchAll: true);
}
