using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>The targets of aliases and of forwarding, which is an alias with a user's name.</summary>
internal static class AliasReferences
{
    public static readonly AddressUse Targets = new(FindAsync, FollowAsync) { DependsOnRecipient = true };

    public static readonly AddressUse OfOtherTenants = new(FindForeignAsync) { DependsOnRecipient = true };

    private const int LeadingMax = 500;

    private const string User = "(SELECT a.id FROM account a WHERE a.domain = t.domain AND a.folded = t.folded)";

    private const string ByTarget =
        "SELECT t.folded || '@' || d.name, t.target FROM alias_target t CROSS JOIN domain d "
        + "WHERE lower(t.target) = ANY ($2) AND d.id = t.domain ";

    /// <summary>
    /// Lists the tenant's aliases and group addresses that lead to a user, also through other aliases and through
    /// alias domains. It reads by index, and stops at <see cref="LeadingMax"/>.
    /// </summary>
    public static async ValueTask<List<string>> LeadingToAsync(ISqlSession session, AccountRecord user)
    {
        HashSet<string> found =
        [
            .. await session.ListAsync(
                "SELECT a.folded || '@' || d.name FROM group_member m CROSS JOIN group_address a CROSS JOIN domain d "
                + "WHERE m.account = $1 AND a.user_group = m.user_group AND d.id = a.domain AND d.tenant = $2 "
                + $"LIMIT {LeadingMax}", static row => row.Text(0), user.Id.Value, user.Tenant.Value)
                .ConfigureAwait(false),
        ];
        for (List<string> next = [user.Address, .. found]; next.Count > 0 && found.Count < LeadingMax;)
        {
            var byWildcard = next.ToLookup(static address => DomainName.FoldAddress("*@" + Split(address).Domain));
            string[] forms = [.. next.Concat(byWildcard.Select(static one => one.Key)).SelectMany(FormsOf).Distinct()];
            var rows = await session.ListAsync(
                $"{ByTarget}AND d.tenant = $1 AND {User} IS NULL LIMIT {LeadingMax}",
                static row => (Alias: row.Text(0), Target: DomainName.FoldAddress(row.Text(1))), user.Tenant.Value,
                forms).ConfigureAwait(false);
            next = [];
            foreach (var (alias, target) in rows.TakeWhile(_ => found.Count < LeadingMax))
            {
                var leading = byWildcard.Contains(target)
                    ? await PassedOnAsync(session, alias, byWildcard[target]).ConfigureAwait(false) : [alias];
                next.AddRange(leading.Where(found.Add));
            }
        }

        return [.. found.Order(StringComparer.Ordinal).Take(LeadingMax)];
    }

    /// <summary>Returns the addresses under which an alias with the target *@domain reaches these addresses.</summary>
    private static async ValueTask<List<string>> PassedOnAsync(
        ISqlSession session, string alias, IEnumerable<string> reached)
    {
        var (localPart, name) = Split(alias);
        string[] names = [.. reached.Select(static address => Folded.LocalPart(Split(address).LocalPart))];
        if (localPart != AliasRecord.CatchAll
            || await session.FindDomainAsync(name).ConfigureAwait(false) is not { } domain)
        {
            return names.Contains(localPart) ? [alias] : [];
        }

        var taken = await session.TakenNamesAsync(domain.Id, names).ConfigureAwait(false);
        return [.. names.Where(one => one == localPart || !taken.Contains(one)).Select(one => $"{one}@{name}")];
    }

    private static (string LocalPart, string Domain) Split(string address) =>
        (address[..address.LastIndexOf('@')], address[(address.LastIndexOf('@') + 1)..]);

    private static string[] FormsOf(string address)
    {
        var (localPart, domain) = Split(address);
        return [DomainName.FoldAddress(address), $"{Folded.LocalPart(localPart)}@{DomainName.ToUnicode(domain)}"];
    }

    private static async ValueTask<List<Target>> ListAsync(AddressScan scan) =>
        scan.Change is { IsBySync: true, IsRename: true } ? [] :
    [
        .. (await scan.Session.ListAsync(
            $"SELECT t.folded || '@' || d.name, t.target, t.domain, t.folded, CAST(t.position AS bigint), {User} "
            + "FROM domain d CROSS JOIN alias_target t WHERE t.domain = d.id AND d.tenant = $1 "
            + $"AND {AddressScan.MayMatch("t.target")}",
            row => !scan.Concerns(row.Text(0), row.Text(1)) ? null
                : new Target(row.Text(0), row.Text(1), row.Number(2), row.Text(3), (int)row.Number(4), !row.IsNull(5)),
            scan.Tenant, scan.Pattern).ConfigureAwait(false)).OfType<Target>(),
    ];

    private static async ValueTask FindAsync(AddressScan scan, ReferenceReport report)
    {
        var (rows, follows) = (await ListAsync(scan).ConfigureAwait(false), scan.Change.IsRename);
        var effect = scan.Change switch
        {
            { IsRename: true } => "The targets follow the new name.",
            { IsMove: true } => "Their mail goes from one tenant to the other until you change the targets.",
            { IsOfDomain: true } => "Their mail goes to whoever hosts the domain next, until you change the targets.",
            _ => "They keep the target, so the next owner of that address gets their mail. Change or remove them.",
        };
        report.Targets += follows ? rows.Count : 0;
        report.Add(new("alias", "Aliases", effect, follows), rows.Where(static row => !row.IsUser).Select(Name));
        report.Add(new("forwarding", "Forwarding", effect, follows), rows.Where(static row => row.IsUser).Select(Name));

        string Name(Target row) => follows || scan.Change.LocalParts is { Count: 1 }
            ? scan.NameOf(row.Holder, report) : $"{row.Holder} to {row.Address}";
    }

    /// <summary>The index needs whole addresses, so this looks up each user and alias of a domain.</summary>
    private static async ValueTask FindForeignAsync(AddressScan scan, ReferenceReport report)
    {
        if (!report.IsForHost || scan.Change.IsMove || scan.Change.KeepsAlias)
        {
            return;
        }

        var names = scan.Change.LocalParts?.Keys ?? await scan.TextsAsync(
            "SELECT folded FROM account WHERE domain = $1 UNION ALL SELECT folded FROM alias WHERE domain = $1 "
            + "UNION ALL SELECT '*'", scan.Domain).ConfigureAwait(false);
        List<string> found = [];
        foreach (var forms in names.SelectMany(name => FormsOf($"{name}@{scan.Change.OldName}").Distinct())
            .Chunk(DirectoryInserts.BatchRows))
        {
            found.AddRange(
                await scan.TextsAsync(ByTarget + "AND d.tenant <> $1", scan.Tenant, forms).ConfigureAwait(false));
        }

        report.Add(new("other-tenant", "Aliases and forwarding of other tenants", "They keep the old target."), found);
    }

    private static async ValueTask FollowAsync(AddressScan scan)
    {
        if (!scan.Change.IsRename)
        {
            return;
        }

        foreach (var batch in (await ListAsync(scan).ConfigureAwait(false)).Chunk(DirectoryInserts.BatchRows))
        {
            DirectorySession.Announce(
                scan.Session, ChangeNotice.OfEach(batch, static row => ChangeNotice.OfAddress(row.Holder)));
            await scan.Session.InsertAsync(
                "alias_target",
                [
                    new("domain", Array.ConvertAll(batch, static row => row.Domain)),
                    new("folded", Array.ConvertAll(batch, static row => row.Folded)),
                    new("position", Array.ConvertAll(batch, static row => row.Position)),
                    new("target", Array.ConvertAll(batch, row => scan.Map(row.Address)!)),
                ],
                "ON CONFLICT (domain, folded, position) DO UPDATE SET target = excluded.target").ConfigureAwait(false);
        }

        var removed = await scan.Session.ListAsync(
            "SELECT id, removed_forwarding FROM account WHERE tenant = $1 AND removed_forwarding IS NOT NULL",
            static row => (Id: row.Number(0), Targets: row.Text(1)), -scan.Tenant).ConfigureAwait(false);
        _ = await scan.Session.RunEachAsync(
            "UPDATE account SET removed_forwarding = $2 WHERE id = $1",
            from user in removed
            let after = string.Join('\n', user.Targets.Split('\n').Select(target => scan.Map(target) ?? target))
            where after != user.Targets
            select new object?[] { user.Id, after }).ConfigureAwait(false);
    }

    private sealed record Target(string Holder, string Address, long Domain, string Folded, int Position, bool IsUser);
}
