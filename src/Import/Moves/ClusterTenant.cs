using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Import.Moves;

/// <summary>Carries the changes of a tenant that belong to no single closed mailbox.</summary>
internal sealed class ClusterTenant(
    AdminClient client, AdminClient source, string export, ClusterBaseline baseline, CancellationToken cancel)
{
    public ClusterBaseline Baseline => baseline;

    /// <returns>Null if a cluster is too old.</returns>
    public static async Task<ClusterTenant?> OpenAsync(
        AdminClient client, AdminClient source, string export, CancellationToken cancel)
    {
        var baseline = ClusterBaseline.Load(export);
        if (baseline is null)
        {
            // Version 0.7.0 has imported the export, or "move start" has begun the move.
            var domains = ClusterStart.DomainsOf(export);
            var tenant = await client.FindTenantAsync(domains, cancel) ?? throw new CommandException(
                ExitCode.Refused, $"No domain of {export} is here. Run \"import export --moving\" first.");
            var start = await new ClusterStart(client, export, tenant, cancel).BeginAsync();
            baseline = await start.EndAsync(isTrusted: true, domains);
        }

        var opened = baseline is null ? null : new ClusterTenant(client, source, export, baseline, cancel);
        return opened is null || await opened.ReadAsync() is null ? null : opened;
    }

    /// <param name="switched">
    /// At the end of a run, the users whom it has switched. The settings of those who switched earlier are carried too.
    /// </param>
    public async Task<ClusterNotes> CarryAsync(ClusterNotes notes, IReadOnlySet<ClusterPair>? switched)
    {
        if (baseline.IsOneMailbox)
        {
            return notes;
        }

        try
        {
            // One change can wait for a later one, such as a rename for the removal of an alias.
            var added = await CarryOnceAsync(notes, switched);
            if (notes.Problems.Count > 0)
            {
                notes.Problems.Clear();
                added.AddRange(await CarryOnceAsync(notes, switched));
            }

            notes.Problems.AddRange(added.Where(_ => switched is not null)
                .Select(static user => $"{user} was added at the old cluster during this run, and has not moved."));
            baseline.IsSettled |= switched is not null && notes.Problems.Count == 0;
            return notes;
        }
        finally
        {
            baseline.Save(export);
        }
    }

    private async Task<List<string>> CarryOnceAsync(ClusterNotes notes, IReadOnlySet<ClusterPair>? switched)
    {
        var (there, here) = await ReadAsync() ?? throw new CommandException(ExitCode.Refused, MovedDataClient.TooOld);
        var names = new ClusterNames(client, baseline, there, notes, cancel);
        var settings = new ClusterSettings(client, source, baseline, notes, cancel);
        names.FindIds();
        if (!here.Users.Any(static user => user.IsCopy) && (switched is null || baseline.IsSettled))
        {
            // Once all users have switched, the old cluster may be taken apart. That is not followed.
            await names.AddDomainsAsync();
            return await names.AddUsersAsync();
        }

        baseline.IsSettled = false;
        var hasChanges = names.HasChanges();
        await FollowAsync(names, hasChanges ? OwnerKind.Tenant : null, names.FollowAsync);
        await FollowAsync(
            names, hasChanges ? OwnerKind.Domain : null,
            () => settings.CarryAsync(OwnerKind.Tenant, baseline.Tenant, baseline.TenantHere));
        var current = there.Domains.Concat(there.Users).Select(static one => (one.Id, one.Name)).ToHashSet();
        var owners = Owners(await names.ReadHereAsync())
            .Where(one => current.Contains((one.Pair.There, one.Pair.Name))).ToLookup(static one => one.Kind);
        foreach (var (kind, pair, name) in owners[OwnerKind.Domain])
        {
            _ = await settings.CarryAsync(kind, pair, name);
        }

        var added = await names.AddUsersAsync();
        foreach (var (kind, pair, name) in owners[OwnerKind.User].Where(one => switched?.Contains(one.Pair) == false))
        {
            _ = await settings.CarryAsync(kind, pair, name);
        }

        return added;
    }

    /// <summary>Runs a step whose side effects must not count as changes that somebody has made here.</summary>
    /// <param name="first">The step can affect owners of this kind and below. Null for none.</param>
    private async Task FollowAsync(ClusterNames names, OwnerKind? first, Func<Task> step)
    {
        var before = await ReadDigestsAsync();
        await step();
        foreach (var (pair, after) in await ReadDigestsAsync())
        {
            pair.Follow(before.GetValueOrDefault(pair, after), after, names.Renamed);
        }

        names.Renames.Clear();

        async Task<Dictionary<ClusterPair, Dictionary<string, string?>>> ReadDigestsAsync()
        {
            Dictionary<ClusterPair, Dictionary<string, string?>> all = [];
            var owners = first is null ? [] : Owners(await names.ReadHereAsync());
            foreach (var (kind, pair, name) in owners.Where(one => one.Kind >= first))
            {
                all[pair] = await ClusterPair.ReadDigestsAsync(client, kind, name, cancel);
            }

            return all;
        }
    }

    /// <summary>Lists the owners whose settings can be changed on both clusters, with their names here.</summary>
    private List<(OwnerKind Kind, ClusterPair Pair, string Name)> Owners(TenantRoster here) =>
    [
        (OwnerKind.Tenant, baseline.Tenant, here.Name),
        .. from pair in baseline.Domains
        join own in here.Domains on pair.Here equals own.Id
        select (OwnerKind.Domain, pair, own.Name),
        .. from pair in baseline.Users
        join own in here.Users on pair.Here equals own.Id
        where own.HasMovedHere && pair.Digests is not null
        select (OwnerKind.User, pair, own.Name),
    ];

    /// <summary>Refuses the wrong clusters, because users who are missing there would be removed here.</summary>
    private async Task<(TenantRoster There, TenantRoster Here)?> ReadAsync()
    {
        var pair = baseline.Tenant;
        if (await FindAsync(source, pair.Name, pair.There) is not { } there
            || await FindAsync(client, baseline.TenantHere, pair.Here) is not { } here)
        {
            return null;
        }

        if (there.Users.SequenceEqual(here.Users) || there.Users.All(static user => user.IsCopy))
        {
            throw new CommandException(
                ExitCode.Refused, "The users must be moving here only. Check --cluster, and run \"move status\".");
        }

        (pair.There, pair.Name, baseline.TenantHere) = (there.Id, there.Name, here.Name);
        return (there, here);
    }

    /// <summary>A tenant that has been renamed is found by its domains.</summary>
    private async Task<TenantRoster?> FindAsync(AdminClient cluster, string name, long id)
    {
        var roster = await cluster.FindRosterAsync(name, cancel);
        if (roster?.Id != id
            && await cluster.FindTenantAsync(baseline.Domains.Select(static one => one.Name), cancel) is { } renamed
            && (roster = await cluster.FindRosterAsync(renamed, cancel)) is null)
        {
            return null;
        }

        return roster is { Domains.Count: > 0 } && IsSame(roster) ? roster : throw new CommandException(
            ExitCode.Refused,
            $"{(cluster == source ? "--cluster" : "This cluster")} does not have the tenant {name} of {export}.");

        // An export of version 0.7.0 has no id, and any cluster can have a tenant of the same name.
        bool IsSame(TenantRoster found) => id != 0 ? found.Id == id : found.Domains.Any(
            one => baseline.Domains.Exists(pair => ClusterNames.Fold(pair.Name) == ClusterNames.Fold(one)));
    }
}
