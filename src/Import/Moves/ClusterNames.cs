using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Admin.Sharing.Groups;
using MailCluster.Shared.Text;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;
using static System.FormattableString;

namespace MailCluster.Import.Moves;

/// <summary>
/// Adds, renames and removes domains and users as the old cluster has, and renames groups. It uses the ordinary
/// operations, so references follow and removals can be undone. It never removes a user who works here.
/// </summary>
internal sealed class ClusterNames(
    AdminClient client, ClusterBaseline baseline, TenantRoster there, ClusterNotes notes, CancellationToken cancel)
{
    /// <summary>The renames that were made, in their order. The name of a domain starts with "@".</summary>
    public List<(string From, string To)> Renames { get; } = [];

    public static string Fold(RosterEntry one) => Fold(one.Name);

    public static string Fold(string name) =>
        name.Contains('@', StringComparison.Ordinal) ? DomainName.FoldAddress(name) : DomainName.ToAscii(name);

    /// <summary>Returns the id that a setting has if its key has followed the renames.</summary>
    public string Renamed(string id) => Renames.Aggregate($"{id}\n", static (text, one) =>
    {
        var start = one.From.StartsWith('@') ? "" : "\n";
        return text.Replace(
            $"{start}{one.From}\n", $"{start}{one.To.ToLowerInvariant()}\n", StringComparison.OrdinalIgnoreCase);
    })[..^1];

    /// <summary>Finds by name the ids that the export did not have.</summary>
    public void FindIds()
    {
        foreach (var (pairs, all) in new[] { (baseline.Domains, there.Domains), (baseline.Users, there.Users) })
        {
            var free = Unpaired(all, pairs).ToLookup(Fold);
            pairs.FindAll(static pair => pair.There == 0)
                .ForEach(pair => pair.There = free[Fold(pair.Name)].FirstOrDefault()?.Id ?? -1);
        }
    }

    /// <summary>Returns whether anything was renamed or removed, which can change the settings of others.</summary>
    public bool HasChanges() =>
        baseline.Domains.Select(Named).Except(there.Domains.Select(Named))
            .Concat(baseline.Users.Select(Named).Except(there.Users.Select(Named)))
            .Concat(baseline.Groups.Select(Named).Except(there.Groups.Select(Named))).Any();

    public async Task<TenantRoster> ReadHereAsync() => await client.FindRosterAsync(baseline.TenantHere, cancel)
        ?? throw new CommandException(ExitCode.Refused, $"The tenant {baseline.TenantHere} is gone.");

    public async Task FollowAsync()
    {
        await RenameDomainsAsync();
        await AddDomainsAsync();
        await FollowUsersAsync();
        await RemoveDomainsAsync();
        foreach (var (old, now) in baseline.Groups.Join(
            there.Groups, static one => one.Id, static one => one.Id, static (old, now) => (old.Name, now.Name)))
        {
            if (old != now && baseline.HasGroup(old))
            {
                // If this fails, the settings replace the group.
                Renames.AddRange((old, now), ($"${old}", $"${now}"));
                _ = await TryAsync($"Renamed: the group {old} to {now}", client.SendAsync(
                    HttpMethod.Patch, $"tenants/{Escape(baseline.TenantHere)}/groups/{Escape(old)}", new(now),
                    GroupJson.Default.GroupChange, cancel));
            }
        }

        baseline.Groups = there.Groups;
    }

    public async Task AddDomainsAsync()
    {
        var here = (await ReadHereAsync()).Domains.ToLookup(Fold);
        foreach (var (id, name, _, _) in Unpaired(there.Domains, baseline.Domains))
        {
            var own = here[Fold(name)].FirstOrDefault();
            if (own is null && await TryAsync($"Added: the domain {name}", client.SendAsync(
                HttpMethod.Post, "domains", new(name, baseline.TenantHere), DomainJson.Default.NewDomain, cancel)))
            {
                notes.Warnings.Add($"Run \"relay set\" and \"relay trust\" for {name} on both clusters.");
                own = (await ReadHereAsync()).Domains.FirstOrDefault(one => one.Name == name);
            }

            if (own is not null)
            {
                // A domain that was removed there and added again keeps its relay hosts here.
                var former = baseline.Domains.Find(pair => pair.Here == own.Id);
                _ = baseline.Domains.Remove(former!);
                baseline.Domains.Add(new() { There = id, Here = own.Id, Name = name, Digests = former?.Digests ?? [] });
            }
        }
    }

    /// <returns>The addresses that have joined the move.</returns>
    public async Task<List<string>> AddUsersAsync()
    {
        var (here, added) = (await ReadHereAsync(), new List<string>());
        var (named, taken) = (here.Users.ToLookup(Fold), baseline.Users.Select(static one => one.Here).ToHashSet());
        var domains = here.Domains.Select(Fold).ToHashSet();
        foreach (var user in Unpaired(there.Users, baseline.Users).Where(one => domains.Contains(Fold(one.Domain))))
        {
            // A postmaster, a directory's user and the user of an interrupted run exist already, without a password.
            var own = named[Fold(user)].FirstOrDefault();
            if (own is not null && (taken.Contains(own.Id) || own is { HasPassword: true, Move: 0 }))
            {
                notes.Problems.Add($"Both clusters added {user.Name}. Rename one, or run \"move start\" to merge.");
            }
            else if (await TryAsync($"Added: the user {user.Name}", AddAsync(user, own)))
            {
                added.Add(user.Name);
            }
        }

        return added;
    }

    private static string Escape(string name) => AdminClient.Escape(name);

    private static (long, string) Named(ClusterPair pair) => (pair.There, pair.Name);

    private static (long, string) Named(RosterEntry one) => (one.Id, one.Name);

    private static List<RosterEntry> Unpaired(IEnumerable<RosterEntry> all, List<ClusterPair> pairs) =>
        [.. all.ExceptBy(pairs.Select(static pair => pair.There), static one => one.Id)];

    private static List<(ClusterPair Pair, RosterEntry? Old, RosterEntry? Own)> Join(
        List<ClusterPair> pairs, IEnumerable<RosterEntry> there, IEnumerable<RosterEntry> here)
    {
        var (old, own) = (there.ToDictionary(static one => one.Id), here.ToDictionary(static one => one.Id));
        return pairs.ConvertAll(pair => (pair, old.GetValueOrDefault(pair.There), own.GetValueOrDefault(pair.Here)));
    }

    private async Task AddAsync(RosterEntry user, RosterEntry? own)
    {
        var id = own?.Id ?? (await client.PostAsync(
            "users", new(user.Name) { WithoutPassword = true }, UserJson.Default.NewUser, UserJson.Default.UserView,
            cancel)).Number;
        if (own is not ({ IsCopy: true } or { HasMovedHere: true })
            && (await MoveCommand.SetAsync(client, MoveNames.Moving, [user.Name], false, cancel)).Skipped is [var left])
        {
            throw new CommandException(ExitCode.Refused, left.Reason);
        }

        // The export may have the mail of an earlier user with this address. No local part has a space.
        baseline.Users.Add(
            new() { There = user.Id, Here = id, Name = user.Name, Exported = Invariant($"{user.Id} {user.Name}") });
    }

    private async Task RenameDomainsAsync()
    {
        foreach (var (pair, old, own) in Join(baseline.Domains, there.Domains, (await ReadHereAsync()).Domains))
        {
            if (old is not null && (own is null || old.Name == pair.Name || own.Name != pair.Name || await RenameAsync(
                OwnerKind.Domain, own.Name, old.Name, keepsAlias: there.Domains.Any(one => one.Name == own.Name))))
            {
                pair.Name = old.Name;
            }
        }
    }

    private async Task RemoveDomainsAsync()
    {
        var here = await ReadHereAsync();
        foreach (var (pair, _, own) in Join(baseline.Domains, there.Domains, here.Domains)
            .Where(static one => one.Old is null))
        {
            if (here.Users.Any(user => user.Domain == own?.Name && !(user.IsCopy && IsPostmaster(user))))
            {
                notes.Warnings.Add($"The old cluster no longer has {pair.Name}. It stays, because it has users here.");
            }
            else if (own is null || await TryAsync(
                $"Removed: the domain {own.Name}",
                client.DeleteAsync($"domains/{Escape(own.Name)}?withUsers=true", cancel)))
            {
                _ = baseline.Domains.Remove(pair);
            }
        }
    }

    private static bool IsPostmaster(RosterEntry user) => DomainContents.IsPostmaster(user.Name);

    private async Task FollowUsersAsync()
    {
        var here = await ReadHereAsync();
        var all = Join(baseline.Users, there.Users, here.Users);
        foreach (var (pair, _, own) in all.Where(static one => one.Old is null))
        {
            if (own is { IsCopy: false })
            {
                notes.Warnings.Add($"The old cluster no longer has {pair.Name}. {own.Name} stays here.");
            }
            else if (own is null || IsPostmaster(own) || await TryAsync(
                $"Removed: the user {own.Name}", client.DeleteAsync($"users/{Escape(own.Name)}", cancel)))
            {
                _ = baseline.Users.Remove(pair);
            }
        }

        List<(ClusterPair Pair, string From, string To)> renames = [];
        foreach (var (pair, old, own) in all.Where(static one => one.Old is not null))
        {
            if (own is not null && (own.IsCopy || own.Name == pair.Name)
                && (Fold(own) != Fold(old!) || own.Name.Split('@')[0] != old!.Name.Split('@')[0]))
            {
                renames.Add((pair, own.Name, old!.Name));
                continue;
            }

            pair.Name = old!.Name;
            if (own is null && old.WorksHere)
            {
                // If an administrator adds the user here again, the next step pairs the two.
                _ = here.Users.Any(user => user.IsCopy && Fold(user) == Fold(old)) && baseline.Users.Remove(pair);
                notes.Warnings.Add($"{old.Name} was removed here. To move the user, add it and run \"move start\".");
            }
        }

        await RenameUsersAsync(renames);
    }

    /// <summary>A user whose address another one gets steps aside first, so that two can exchange theirs.</summary>
    private async Task RenameUsersAsync(List<(ClusterPair Pair, string From, string To)> renames)
    {
        var wanted = renames.Select(static one => Fold(one.To)).ToHashSet();
        foreach (var (pair, from, _) in renames)
        {
            var aside = Invariant($"moving-{pair.Here}{from[from.LastIndexOf('@')..]}");
            pair.Name = wanted.Contains(Fold(from)) && await RenameAsync(OwnerKind.User, from, aside) ? aside : from;
        }

        foreach (var (pair, _, to) in renames)
        {
            pair.Name = await RenameAsync(OwnerKind.User, pair.Name, to) ? to : pair.Name;
        }
    }

    private async Task<bool> RenameAsync(OwnerKind kind, string from, string to, bool keepsAlias = false)
    {
        var (path, at) = kind == OwnerKind.User ? ("users", "") : ("domains", "@");
        var isDone = await TryAsync($"Renamed: {from} to {to}", client.SendAsync(
            HttpMethod.Post, $"{path}/{Escape(from)}/rename", new(to, keepsAlias), RenameJson.Default.NewName, cancel));
        if (isDone)
        {
            Renames.Add((at + from, at + to));
        }

        return isDone;
    }

    /// <param name="what">A participle and its object.</param>
    private async Task<bool> TryAsync(string what, Task request)
    {
        try
        {
            await request;
            notes.Done.Add($"{what}.");
            return true;
        }
        catch (CommandException fault) when (fault is { MayPass: false, Code: ExitCode.Refused })
        {
            notes.Problems.Add($"Not {char.ToLowerInvariant(what[0])}{what[1..]}. {fault.Message}");
            return false;
        }
    }
}
