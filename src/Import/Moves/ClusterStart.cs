using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Shared.Text;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Import.Moves;

/// <summary>Creates the <see cref="ClusterBaseline"/> from what the import of an export adds to a tenant.</summary>
internal sealed class ClusterStart(AdminClient client, string export, string tenant, CancellationToken cancel)
{
    private readonly Dictionary<(OwnerKind, long), Dictionary<string, string?>> _before = [];
    private TenantRoster? _earlier;

    /// <summary>Returns the ASCII names of the export's domains.</summary>
    public static string[] DomainsOf(string export) => new DirectoryInfo(Path.Combine(export, ExportNames.Mail))
        is { Exists: true } mail ? [.. mail.EnumerateDirectories().Select(static one => one.Name)] : [];

    /// <summary>Reads what the tenant has before the import.</summary>
    public async Task<ClusterStart> BeginAsync()
    {
        if ((_earlier = await client.FindRosterAsync(tenant, cancel)) is { } roster)
        {
            foreach (var (kind, owner) in roster.Domains.Select(static domain => (OwnerKind.Domain, domain))
                .Append((OwnerKind.Tenant, new(roster.Id, roster.Name))))
            {
                _before[(kind, owner.Id)] = await ClusterPair.ReadDigestsAsync(client, kind, owner.Name, cancel);
            }
        }

        return this;
    }

    /// <returns>Null if this cluster is too old.</returns>
    public async Task<ClusterBaseline?> EndAsync(bool isTrusted, IEnumerable<string> domains)
    {
        if (await client.FindRosterAsync(tenant, cancel) is not { } here)
        {
            return null;
        }

        var summary = ClusterBaseline.Read(Path.Combine(export, ExportNames.Summary), ExportJson.Default.ExportSummary);
        var ids = ClusterBaseline.Read(Path.Combine(export, ExportNames.Ids), ClusterBaselineJson.Default.TenantRoster);
        var previous = ClusterBaseline.Load(export) is { } found && found.Tenant.Here == _earlier?.Id ? found : null;
        var names = domains.Select(DomainName.ToAscii).ToHashSet();
        var baseline = new ClusterBaseline
        {
            IsTrusted = isTrusted,
            SharesTenant = !here.Domains.All(IsExported),
            IsOneMailbox = ids is null && summary?.Mailboxes == 1,
            TenantHere = here.Name,
            Tenant = new() { There = ids?.Id ?? 0, Here = here.Id, Name = summary?.Tenant ?? here.Name },
            Domains = Pair(ids?.Domains, here.Domains.Where(IsExported)),
            Users = Pair(ids?.Users, here.Users.Where(user => IsExported(user) && (ids is not null || user.Move != 0))),
            Groups = ids?.Groups ?? [],
        };

        // A tenant whose users all work elsewhere has only what an earlier export or a move away has left.
        var users = _earlier?.Users.Where(IsExported).ToList() ?? [];
        var isLeftOver = users.Exists(static user => !user.WorksHere)
            && !users.Exists(static user => user.HasMovedHere || (user.WorksHere && user.HasPassword));
        await RecordAsync(
            OwnerKind.Tenant, baseline.Tenant, here.Name, previous?.Tenant, isLeftOver && !baseline.SharesTenant);
        foreach (var pair in baseline.Domains.Where(static pair => pair.Here != 0))
        {
            await RecordAsync(
                OwnerKind.Domain, pair, pair.Name, previous?.Domains.Find(one => one.Here == pair.Here), isLeftOver);
        }

        return baseline;

        bool IsExported(RosterEntry one) => names.Contains(DomainName.ToAscii(one.Domain));
    }

    /// <param name="there">Null for an export of version 0.7.0. The first pass then finds the ids by name.</param>
    private static List<ClusterPair> Pair(IEnumerable<RosterEntry>? there, IEnumerable<RosterEntry> here)
    {
        var (old, own) = ((there ?? []).ToLookup(ClusterNames.Fold), here.ToLookup(ClusterNames.Fold));
        return
        [
            .. from same in own.UnionBy(old, static same => same.Key)
            let mine = own[same.Key].FirstOrDefault()
            where there is null || old.Contains(same.Key) || mine.IsCopy
            let name = (old[same.Key].FirstOrDefault() ?? mine).Name
            select new ClusterPair
            {
                There = old[same.Key].FirstOrDefault()?.Id ?? 0, Here = mine?.Id ?? 0, Name = name, Exported = name,
            },
        ];
    }

    private async Task RecordAsync(
        OwnerKind kind, ClusterPair pair, string name, ClusterPair? previous, bool isLeftOver)
    {
        var before = _before.GetValueOrDefault((kind, pair.Here)) ?? [];
        pair.Digests = previous?.Digests ?? (isLeftOver ? new(before) : []);
        pair.Follow(before, await ClusterPair.ReadDigestsAsync(client, kind, name, cancel), static id => id);
    }
}
