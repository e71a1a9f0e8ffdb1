using MailCluster.Actors.Collections;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Shared.Text;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Import.Verification;

/// <summary>
/// Compares all but the mail between two clusters. It matches by name, and uses neither the export nor any record of
/// the move. It reads only digests, so it cannot print a secret.
/// </summary>
internal sealed class ClusterComparison(AdminClient client, AdminClient source)
{
    public async Task<List<Difference>> OfUserAsync(string address, CancellationToken cancel)
    {
        try
        {
            return [.. await OfSettingsAsync(OwnerKind.User, address, cancel), .. await OfItemsAsync(address, cancel)];
        }
        catch (CommandException fault) when (fault.IsNotFound)
        {
            var isOld = await source.IsTooOldAsync(address, cancel);
            return [new(Difference.Unreadable, "user", address, isOld ? MovedDataClient.TooOld : fault.Message)];
        }
    }

    /// <param name="tenant">The name here. The tenant at the old cluster is found by its domains.</param>
    public async Task<List<Difference>> OfTenantAsync(string tenant, CancellationToken cancel)
    {
        var here = await client.FindRosterAsync(tenant, cancel);
        var name = await source.FindTenantAsync(here?.Domains.Select(static one => one.Name) ?? [], cancel);
        if (here is null || await source.FindRosterAsync(name ?? tenant, cancel) is not { } there)
        {
            var reason = here is not null && name is null ? "The old cluster has none of its domains." : null;
            return [new(Difference.Unreadable, "tenant", tenant, reason ?? MovedDataClient.TooOld)];
        }

        List<Difference> found =
        [
            .. Compare("domain", Names(there.Domains), Names(here.Domains)),
            .. Compare("user", Names(there.Users), Names(here.Users)),
            .. await OfSettingsAsync(OwnerKind.Tenant, here.Name, cancel, there.Name),
        ];
        foreach (var domain in here.Domains.IntersectBy(there.Domains.Select(Fold), Fold))
        {
            found.AddRange(await OfSettingsAsync(OwnerKind.Domain, domain.Name, cancel));
        }

        // Whoever still works at the old cluster must exist here, whatever has been changed since the first switch.
        var staying = there.Users.Where(static user => user.WorksHere).Select(static user => user.Name).ToHashSet();
        var explain = Explainer([.. here.Users]);
        return found.ConvertAll(one => staying.Contains(one.Name) ? one : explain(one));

        static string Fold(RosterEntry one) =>
            DomainName.FoldAddress(one.Name.Contains('@', StringComparison.Ordinal) ? one.Name : $"@{one.Name}");

        static IEnumerable<Value> Names(IEnumerable<RosterEntry> all) =>
            all.Select(static one => new Value(Fold(one), one.Name, ""));
    }

    /// <summary>Compares the aliases and other settings of a domain that both clusters have.</summary>
    public async Task<List<Difference>> OfDomainAsync(string domain, CancellationToken cancel)
    {
        var tenant = await client.FindTenantAsync([domain], cancel);
        var here = tenant is null ? null : await client.FindRosterAsync(tenant, cancel);
        var users = (here?.Users ?? []).Where(user => DomainName.ToAscii(user.Domain) == DomainName.ToAscii(domain));
        try
        {
            return (await OfSettingsAsync(OwnerKind.Domain, domain, cancel)).ConvertAll(Explainer([.. users]));
        }
        catch (CommandException fault) when (fault.IsNotFound)
        {
            return [new(Difference.Unreadable, "domain", domain, MovedDataClient.TooOld)];
        }
    }

    /// <summary>Until the last user has switched, only additions count as the tenant's own changes.</summary>
    private static Converter<Difference, Difference> Explainer(List<RosterEntry> users)
    {
        var hasBegun = users.Exists(static user => user.HasMovedHere);
        var hasEnded = !users.Exists(static user => user.IsCopy);
        return one => hasBegun && (hasEnded ? one.Kind != Difference.Unreadable : one.Kind == Difference.Extra)
            ? one with { Explanation = one.Explanation ?? "The tenant already works here, and may have changed it." }
            : one;
    }

    private static IEnumerable<Difference> Compare(string item, IEnumerable<Value> there, IEnumerable<Value> here)
    {
        var rest = here.DistinctBy(static one => one.Key).ToDictionary(static one => one.Key);
        foreach (var (key, name, digest) in there)
        {
            _ = rest.Remove(key, out var own);
            if (digest == MovedSetting.Unreadable || own?.Digest == MovedSetting.Unreadable)
            {
                yield return new(Difference.Unreadable, item, name, "A cluster cannot decrypt it.");
            }
            else if (own?.Digest != digest)
            {
                yield return own is null ? new(Difference.Missing, item, name, "Only the old cluster has it.")
                    : new(Difference.Different, item, name, "The clusters have different values.");
            }
        }

        foreach (var own in rest.Values)
        {
            yield return new(Difference.Extra, item, own.Name, "Only this cluster has it.");
        }
    }

    private async Task<List<Difference>> OfSettingsAsync(
        OwnerKind kind, string name, CancellationToken cancel, string? nameThere = null)
    {
        var there = await source.ReadSettingsAsync(kind, nameThere ?? name, withRows: false, cancel);
        var here = await client.ReadSettingsAsync(kind, name, withRows: false, cancel);
        return
        [
            .. Compare("setting", Values(there), Values(here)),
            .. there.LeftOut.Select(text => new Difference(Difference.Missing, "data", $"of {name}", $"{text}.")
            {
                Explanation = "No move carries it.",
            }),
        ];

        IEnumerable<Value> Values(MovedSettings all) =>
            all.Settings.Select(one => new Value(one.Id, $"{one.Name} of {name}", one.Digest));
    }

    private async Task<List<Difference>> OfItemsAsync(string address, CancellationToken cancel)
    {
        var there = (await source.ReadCollectionsAsync(address, cancel)).Collections;
        var here = (await client.ReadCollectionsAsync(address, cancel)).Collections;
        return
        [
            .. Compare("collection", there.Select(Whole), here.Select(Whole)),
            .. Compare("calendar item", Items(there, areContacts: false), Items(here, areContacts: false)),
            .. Compare("contact", Items(there, areContacts: true), Items(here, areContacts: true)),
        ];

        static Value Whole(MovedCollection one) => new(
            $"{one.Kind}/{one.Name}", $"{one.Kind} {one.Name}".TrimEnd(),
            string.Join('\0', one.Properties.OrderBy(static pair => pair.Key, StringComparer.Ordinal)));

        static IEnumerable<Value> Items(IEnumerable<MovedCollection> all, bool areContacts) =>
            from one in all
            where one.Kind == CollectionKind.AddressBook == areContacts
            from item in one.Items
            let path = $"{one.Name}/{item.Name}"
            select new Value(path, path, item.Digest);
    }

    private sealed record Value(string Key, string Name, string? Digest);
}
