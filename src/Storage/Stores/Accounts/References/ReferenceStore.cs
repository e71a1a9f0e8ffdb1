using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Accounts.Ldap;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>Runs what every feature has declared for a change of addresses, groups or mailboxes.</summary>
internal sealed class ReferenceStore(ISqlEngine engine, RuleRewriter? rules = null)
{
    private const string Unreachable = "They name a group address that then accepts no mail. Change them.";

    private static IEnumerable<AddressUse> Uses => Features.All.SelectMany(static feature => feature.References);

    /// <summary>Adapts all references inside the transaction of a rename or a move.</summary>
    public static async ValueTask FollowAsync(ISqlSession session, AddressChange change, RuleRewriter? rules)
    {
        var scan = await AddressScan.StartAsync(session, change, rules).ConfigureAwait(false);
        foreach (var use in Uses)
        {
            if (use.Follow is { } follow)
            {
                await follow(scan).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Ends what a conversion ends, inside its transaction.</summary>
    public static async ValueTask FollowAsync(ISqlSession session, KindChange change)
    {
        foreach (var sql in RulesOf(change).SelectMany(static rule => rule.Ends))
        {
            _ = await session.RunAsync(sql, change.Accounts.Keys.ToArray()).ConfigureAwait(false);
        }
    }

    /// <summary>Adds what the change concerns to the report. Call it before the change is made.</summary>
    public async Task<ReferenceReport> FindAsync(
        AddressChange change, ReferenceReport report, CancellationToken cancellationToken)
    {
        var scan = await ScanAsync(change, Uses, report, cancellationToken).ConfigureAwait(false);
        report.Mentions.UnionWith(scan.Mentions.Select(one => (scan.Domain, one.Name, one.Holder)));
        await FindDependentAsync(
            scan.Dropped.Select(name => new HostedAddress(change.Domain, name)), Unreachable, report, cancellationToken)
            .ConfigureAwait(false);
        await FindEmptiedAsync(
            [.. scan.EmptiedGroups], change.IsOfDomain ? change.Domain.Id : null, report, cancellationToken)
            .ConfigureAwait(false);
        return report;
    }

    /// <summary>Adds what a conversion ends, and what it hands over with the mailbox.</summary>
    public async Task FindAsync(KindChange change, ReferenceReport report, CancellationToken cancellationToken)
    {
        foreach (var rule in RulesOf(change))
        {
            await ReadAsync(session => rule.FindAsync(session, change, report), cancellationToken)
                .ConfigureAwait(false);
        }

        await FindDependentAsync(
            change.Accounts.Values.Select(name => new HostedAddress(change.Domain, name)),
            $"They still name the mailbox, which then belongs to {(change.ToShared ? "its members" : "one user")}.",
            report, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Adds what names these groups by their ids.</summary>
    public async Task FindAsync(
        long[] groups, GroupEvent change, ReferenceReport report, CancellationToken cancellationToken)
    {
        foreach (var use in Features.All.Select(static feature => feature.OfGroups))
        {
            if (groups.Length > 0 && use?.KindOf(change) is { } kind)
            {
                report.Add(kind, await engine.ReadAsync(
                    session => session.ListAsync(use.Find, static row => row.Text(0), groups), cancellationToken)
                    .ConfigureAwait(false));
            }
        }
    }

    /// <summary>Adds what the change of a group concerns.</summary>
    /// <param name="edit">Null for a removal. It may add only new members, and remove present ones.</param>
    public async Task FindAsync(
        GroupRecord group, GroupEdit? edit, ReferenceReport report, CancellationToken cancellationToken)
    {
        var addresses = await engine.ReadAsync(
            session => GroupSql.ListAddressesAsync(session, [group.Id]), cancellationToken).ConfigureAwait(false);
        var all = addresses.Select(static one => one.Address).ToList();
        var old = all.FindAll(address => edit?.Drops(address) ?? true);
        report.Add(
            new("group-address", "Group addresses", "Mail for them no longer reaches the group."),
            old.Select(static address => address.ToString()));
        foreach (var change in AddressChange.OfGroup(old, edit?.Address))
        {
            _ = await FindAsync(change, report, cancellationToken).ConfigureAwait(false);
        }

        if (edit is null || old.Count > 0)
        {
            await FindAsync(
                [group.Id], edit is null ? GroupEvent.Removed : GroupEvent.Readdressed, report, cancellationToken)
                .ConfigureAwait(false);
        }

        if (edit is { RemovesAddresses: false } && edit.Writers > group.Writers)
        {
            await FindDependentAsync(
                all, "They name the group, which then accepts mail only from its writers.", report, cancellationToken)
                .ConfigureAwait(false);
        }

        if (edit is { Added.Count: 0, Removed.Count: > 0 } && edit.Removed.Count >= group.Members)
        {
            await FindEmptiedAsync([group.Id], null, report, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Lists what is deleted with a tenant.</summary>
    public ValueTask<ReferenceReport> FindOwnedAsync(TenantId tenant, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => TenantReferences.FindOwnedAsync(session, tenant), cancellationToken);

    /// <inheritdoc cref="AliasReferences.LeadingToAsync"/>
    public ValueTask<List<string>> ListAliasesAsync(AccountRecord user, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => AliasReferences.LeadingToAsync(session, user), cancellationToken);

    private static IEnumerable<ConversionRule> RulesOf(KindChange change) =>
        Features.All.SelectMany(static feature => feature.Conversion?.Rules ?? []).Where(rule => rule.Applies(change));

    /// <param name="leaving">A domain that is removed or moved, whose group addresses have been reported.</param>
    private async Task FindEmptiedAsync(
        long[] groups, DomainId? leaving, ReferenceReport report, CancellationToken cancellationToken)
    {
        if (groups.Length == 0)
        {
            return;
        }

        var addresses = await engine.ReadAsync(
            session => GroupSql.ListAddressesAsync(session, groups), cancellationToken).ConfigureAwait(false);
        var closed = addresses.Where(one => !one.HasTargets && one.Address.Domain.Id != leaving)
            .Select(static one => one.Address).ToList();
        report.Add(
            new("group-address", "Group addresses", "Their groups lose the last member, so their mail is refused."),
            closed.Select(static address => address.ToString()));
        await FindDependentAsync(closed, Unreachable, report, cancellationToken).ConfigureAwait(false);
        await FindAsync(groups, GroupEvent.Emptied, report, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Adds the references to addresses whose recipients change. A removal would find the same.</summary>
    private async Task FindDependentAsync(
        IEnumerable<HostedAddress> addresses, string effect, ReferenceReport report,
        CancellationToken cancellationToken)
    {
        var found = new ReferenceReport(report.IsForHost);
        foreach (var names in addresses.GroupBy(static address => address.Domain, static address => address.LocalPart))
        {
            _ = await ScanAsync(
                AddressChange.Remove(names.Key, names), Uses.Where(static use => use.DependsOnRecipient), found,
                cancellationToken).ConfigureAwait(false);
        }

        report.AddStaying(found, effect);
    }

    private async Task<AddressScan> ScanAsync(
        AddressChange change, IEnumerable<AddressUse> uses, ReferenceReport report, CancellationToken cancellationToken)
    {
        var scan = await engine.ReadAsync(session => AddressScan.StartAsync(session, change, rules), cancellationToken)
            .ConfigureAwait(false);
        foreach (var use in uses)
        {
            await ReadAsync(
                session =>
                {
                    scan.Session = session;
                    return use.Find(scan, report);
                },
                cancellationToken).ConfigureAwait(false);
        }

        return scan;
    }

    /// <summary>Each feature gets a read of its own, so that a large tenant holds no connection for long.</summary>
    private async Task ReadAsync(Func<ISqlSession, ValueTask> read, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            async session =>
            {
                await read(session).ConfigureAwait(false);
                return true;
            },
            cancellationToken).ConfigureAwait(false);
}
