using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Sharing.Groups;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Aliases;

internal sealed class AliasOperations(
    CallerDirectory lookup, IDirectoryStore directory, AliasTargets aliasTargets, ReferenceOperations references)
{
    public Task<Outcome<Page<AliasView>>> ListAsync(
        Caller caller, string domain, PageRequest page, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ReadTenant, domain, cancellationToken).Validate(() => page.Fault)
        .RunAsync<Page<AliasView>>(async _ =>
        {
            var rows = await directory.ListAliasesAsync(domain, page.After, page.RowsToRead, cancellationToken);
            return page.Of(rows, View, row => row.LocalPart);
        });

    public async Task<Outcome<AliasView>> FindAsync(Caller caller, string address, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadTenant) is { } denied)
        {
            return denied;
        }

        var found = await FindRecordAsync(caller, address, cancellationToken);
        return found is null ? Refusal.NotFound("alias", address) : View(found);
    }

    public async Task<Outcome<AliasView>> AddAsync(Caller caller, AliasView alias, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (!MailAddressText.TrySplitNew(alias.Address, true, out var localPart, out var domain, out var fault))
        {
            return Refusal.Invalid("The address", fault);
        }

        if (alias.Targets.Count is 0 or > AliasTargets.CountMax)
        {
            return Refusal.Invalid("The list of targets", $"An alias has 1 to {AliasTargets.CountMax} targets.");
        }

        if (AliasTargets.Check(alias.Targets, mayBeCatchAll: true) is { } invalid)
        {
            return invalid;
        }

        if (await lookup.FindDomainAsync(caller, domain, cancellationToken) is not { } owned)
        {
            return Refusal.NotFound("domain", domain);
        }

        if (await directory.FindAccountAsync(localPart, domain, cancellationToken) is not null)
        {
            return Refusal.Taken("The address is a user", $"{alias.Address} has a mailbox.");
        }

        ImmutableArray<string> targets = [.. alias.Targets.Distinct(StringComparer.OrdinalIgnoreCase)];
        using var audit = caller.Audit("alias.add", owned.Tenant, alias.Address).Set("targets", null, targets);
        var change = await directory.AddAliasAsync(localPart, domain, targets, cancellationToken);
        if (Refusal.From(change, "alias", alias.Address, $"{alias.Address} would point to itself.") is { } refusal)
        {
            return refusal;
        }

        var warnings = await aliasTargets.WarningsAsync(caller, targets, cancellationToken);
        return new AliasView(alias.Address, targets, warnings);
    }

    public async Task<Refusal?> RemoveAsync(Caller caller, string address, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (await FindRecordAsync(caller, address, cancellationToken) is not { } found)
        {
            return Refusal.NotFound("alias", address);
        }

        if (await lookup.FindDomainAsync(caller, found.DomainName, cancellationToken) is not { } owned)
        {
            return Refusal.NotFound("alias", address);
        }

        if (GroupOperations.RefuseAliasChange(found) is { } refusal)
        {
            return refusal;
        }

        var preview = await references.PreviewAliasAsync(caller, address, skipsQueue: false, cancellationToken);
        using var audit = caller.Audit("alias.remove", owned.Tenant, address).Set("targets", found.Targets, null);
        var change = await directory.RemoveAliasAsync(found.LocalPart, found.DomainName, cancellationToken);
        preview.WarnIfDone(caller, change);
        return Refusal.From(change, "alias", address);
    }

    private static AliasView View(AliasRecord row) =>
        new($"{row.LocalPart}@{row.DomainName}", row.Targets) { Group = row.Group?.Name };

    private async ValueTask<AliasRecord?> FindRecordAsync(
        Caller caller, string address, CancellationToken cancellationToken)
    {
        if (!MailAddressText.TrySplit(address, out var localPart, out var domain, out _))
        {
            return null;
        }

        if (await directory.FindAliasAsync(localPart, domain, cancellationToken) is not { } alias)
        {
            return null;
        }

        var owned = await lookup.FindDomainAsync(caller, alias.DomainName, cancellationToken);
        return owned is null ? null : alias;
    }
}
