using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores;

namespace MailCluster.Frontend.Admin;

/// <summary>Lists the steps that make a tenant match its directory. It does no I/O.</summary>
internal sealed class SyncPlan
{
    private readonly DirectoryContents _directory;
    private readonly TenantContents _tenant;
    private readonly Dictionary<string, DomainRecord> _domains = [];
    private readonly Dictionary<HostedAddress, StoredAlias> _aliases;

    /// <summary>The user at each address after the steps so far. The value is null for a new user.</summary>
    private readonly Dictionary<HostedAddress, StoredUser?> _holders;

    /// <summary>The entry of each existing user who has one.</summary>
    private readonly Dictionary<long, Person> _entries = [];
    private readonly List<SyncStep> _steps = [];

    /// <param name="keepsLocalUsers">Skips an entry whose address belongs to a local user.</param>
    /// <param name="relinks">Gives an entry the mailbox of a vanished entry that had the same address.</param>
    public SyncPlan(DirectoryContents directory, TenantContents tenant, bool keepsLocalUsers, bool relinks)
    {
        (_directory, _tenant) = (directory, tenant);
        foreach (var domain in tenant.Domains)
        {
            _ = _domains.TryAdd(DomainName.ToAscii(domain.Name), domain);
        }

        _aliases = tenant.Aliases.ToDictionary(static alias => alias.Address);
        _holders = tenant.Users.ToDictionary(static user => user.Address, static user => (StoredUser?)user);

        // The order decides conflicts, so it must not depend on the server. Enabled users get the free places first.
        List<Person> people =
        [
            .. directory.Users.DistinctBy(static user => user.Key).OrderBy(static user => user.IsDisabled)
                .ThenBy(static user => user.Key, StringComparer.Ordinal)
                .Select(user => new Person(user, Hosted(user.Primary), Hosted(user.Further)))
                .Where(static person => person.Candidates.Count > 0),
        ];
        Users = people.Count;
        Match(people);
        Rename(people);
        Place(people.Where(static person => person.Address is null), keepsLocalUsers, relinks);
        SuspendAndResume();
        PlanAliases(people.FindAll(static person => person.Address is not null));

        // Renames keep their order, because one may free the address of the next.
        Steps =
        [
            .. _steps.OrderBy(static step => step.Action)
                .ThenBy(static step => step.Action == SyncAction.Rename ? 0 : step.Address.Domain.Id.Value)
                .ThenBy(
                    static step => step.Action == SyncAction.Rename ? "" : step.Address.Name, StringComparer.Ordinal),
        ];
    }

    public IReadOnlyList<SyncStep> Steps { get; }

    /// <summary>The directory's users who have an address in one of the tenant's domains.</summary>
    public int Users { get; }

    /// <summary>The directory's groups that have such an address.</summary>
    public int Groups { get; private set; }

    private SyncWarnings Warnings => _directory.Warnings;

    /// <summary>Says why the steps need a confirmation. Returns null if they do not.</summary>
    /// <param name="limit">How many users, and how many aliases, may go. Null: a tenth, but 5 to 500.</param>
    /// <param name="confirmed">The number of suspensions and removals that the administrator has accepted.</param>
    public string? ReasonToStop(int? limit, int confirmed)
    {
        var suspended = Steps.Count(static step => step.Action == SyncAction.Suspend);
        var removed = Steps.Count(static step => step.Action == SyncAction.RemoveAlias);
        var active = _tenant.Users.Count(static user => user is { Key: not null, IsSuspended: false });
        var aliases = _tenant.Aliases.Count(static alias => alias.IsFromDirectory);
        return suspended + removed <= confirmed ? null
            : suspended > LimitOf(active) || (suspended > 0 && Users == 0)
                ? $"The sync would suspend {suspended} of {active} users."
            : removed > LimitOf(aliases) ? $"The sync would remove {removed} of {aliases} aliases."
            : null;

        int LimitOf(int total) => limit ?? Math.Clamp(total / 10, 5, 500);
    }

    private List<HostedAddress> Hosted(ImmutableArray<string> addresses)
    {
        var hosted = new List<HostedAddress>(addresses.Length);
        foreach (var address in addresses)
        {
            if (address.Contains('\uFFFD')
                || !MailAddressText.TrySplitNew(address, false, out var localPart, out var name, out _))
            {
                Warnings.Add(address, "Skipped, because it is not a valid address.");
            }
            else if (!_domains.TryGetValue(DomainName.ToAscii(name), out var domain))
            {
                // The text is the same whether or not another tenant has the domain.
                Warnings.Add(address, "Skipped, because the domain does not belong to this tenant.");
            }
            else if (new HostedAddress(domain, localPart) is { Name: not AddressName.Postmaster } found)
            {
                hosted.Add(found);
            }
            else
            {
                Warnings.Add(address, "Skipped, because the postmaster is always a local user. Forward its mail.");
            }
        }

        return hosted;
    }

    private bool IsLocalAlias(HostedAddress address) =>
        _aliases.GetValueOrDefault(address) is { IsFromDirectory: false };

    private void Match(List<Person> people)
    {
        var byKey = people.ToDictionary(static person => person.Entry.Key);
        foreach (var user in _tenant.Users)
        {
            if (user.Key is not null && byKey.Remove(user.Key, out var person))
            {
                (person.User, person.Address) = (user, user.Address);
                _entries[user.Id] = person;
            }
        }
    }

    private void Rename(List<Person> people)
    {
        var moving = people.FindAll(static one => one.Address is { } address && !one.Candidates.Contains(address));
        moving = [.. moving.OrderBy(static one => (one.Address!.Domain.Id.Value, one.Candidates[0].Domain.Id.Value))];
        var waiting = moving.ToLookup(static person => person.Candidates[0]);
        var references = (moving.Count == 0 ? [] : _tenant.Aliases)
            .SelectMany(static alias => alias.Targets.Select((to, at) => new StoredTarget(alias.Address, at, to)))
            .ToLookup(static reference => DomainName.FoldAddress(reference.Target));
        var moved = new Dictionary<HostedAddress, HostedAddress>();
        foreach (var first in moving)
        {
            // Each rename frees an address, for which another user may be waiting.
            for (var person = first; person is not null;)
            {
                var (from, to) = (person.Address!, person.Candidates[0]);
                if (_holders.ContainsKey(to) || IsLocalAlias(to))
                {
                    break;
                }

                _steps.Add(new(SyncAction.Rename, to)
                {
                    User = person.User,

                    // A reference may be in the forwarding of a user whom an earlier step has renamed.
                    References =
                    [
                        .. references[DomainName.FoldAddress(from.ToString())]
                            .Select(one => one with { Alias = moved.GetValueOrDefault(one.Alias, one.Alias) }),
                    ],
                });
                (_holders[to], person.Address, moved[from]) = (person.User, to, to);

                // The rename replaces an alias at the new address, and takes the user's forwarding along.
                _ = (_holders.Remove(from), _aliases.Remove(from), _aliases.Remove(to));
                person = waiting[from].FirstOrDefault();
            }
        }

        foreach (var person in moving.Where(static person => person.Address != person.Candidates[0]))
        {
            Warnings.Add(
                $"{person.Address} to {person.Candidates[0]}",
                "Not renamed, because another user or a local alias has the new address.");
        }
    }

    private void Place(IEnumerable<Person> people, bool keepsLocalUsers, bool relinks)
    {
        var left = _tenant.UsersLeft;
        foreach (var person in people)
        {
            var address = person.Candidates.Find(
                one => _holders.GetValueOrDefault(one) is { } other && !_entries.ContainsKey(other.Id))
                ?? person.Candidates[0];
            var refusal = !_holders.TryGetValue(address, out var user)
                ? IsLocalAlias(address) ? "Skipped, because a local alias has this address. Remove the alias."
                    : left <= 0 ? "Skipped, because the tenant has reached its user limit." : null
                : user is null || _entries.ContainsKey(user.Id) ? "Skipped, because another entry has this address."
                : user.Key is null ? keepsLocalUsers ? "Skipped, because a local user has this address." : null
                : relinks ? null
                : "Skipped, because the mailbox belongs to an earlier entry. If it is the same person, sync with "
                    + "--relink. Otherwise, rename or remove the old user.";
            if (refusal is not null)
            {
                Warnings.Add($"{address} ({person.Entry.Name})", refusal);
                continue;
            }

            (person.User, person.Address, _holders[address]) = (user, user?.Address ?? address, user);
            _steps.Add(new(user is null ? SyncAction.Add : SyncAction.Link, person.Address)
            {
                User = user, Key = person.Entry.Key, IsDisabled = person.Entry.IsDisabled,
            });
            if (user is null)
            {
                left--;
            }
            else
            {
                _entries[user.Id] = person;
            }
        }
    }

    private void SuspendAndResume()
    {
        foreach (var user in _tenant.Users)
        {
            var person = _entries.GetValueOrDefault(user.Id);
            if (!user.IsSuspended && (person?.Entry.IsDisabled ?? user.Key is not null))
            {
                _steps.Add(new(SyncAction.Suspend, user.Address) { User = user, IsDisabled = person is not null });
            }
            else if (user.IsSuspendedBySync && person is { Entry.IsDisabled: false })
            {
                _steps.Add(new(SyncAction.Resume, person.Address!) { User = user });
            }
        }
    }

    private void PlanAliases(List<Person> people)
    {
        var wanted = new Dictionary<HostedAddress, ImmutableArray<string>>();

        // An address that two entries list stays where it points now.
        foreach (var (address, targets) in RequestedAliases(people).OrderBy(one => !IsStored(one.Address, one.Targets)))
        {
            if (IsLocalAlias(address) && IsStored(address, targets))
            {
                continue;
            }

            if (_holders.ContainsKey(address) || IsLocalAlias(address) || !wanted.TryAdd(address, targets))
            {
                Warnings.Add(address.ToString(), "No alias was made, because a user or another alias has the address.");
            }
        }

        // The old address of a renamed user becomes an alias in the same commit, so that no mail to it bounces.
        for (var index = 0; index < _steps.Count; index++)
        {
            if (_steps[index] is { Action: SyncAction.Rename } step && wanted.Remove(step.User!.Address, out var kept))
            {
                _steps[index] = step with { Targets = kept };
            }
        }

        _steps.AddRange(_aliases.Values.Where(alias => alias.IsFromDirectory && !wanted.ContainsKey(alias.Address))
            .Select(static alias => new SyncStep(SyncAction.RemoveAlias, alias.Address)));
        _steps.AddRange(wanted.Where(alias => !IsStored(alias.Key, alias.Value))
            .Select(static alias => new SyncStep(SyncAction.SetAlias, alias.Key) { Targets = alias.Value }));
    }

    private bool IsStored(HostedAddress address, ImmutableArray<string> targets) =>
        _aliases.TryGetValue(address, out var alias)
        && alias.Targets.SequenceEqual(targets, StringComparer.OrdinalIgnoreCase);

    private IEnumerable<(HostedAddress Address, ImmutableArray<string> Targets)> RequestedAliases(List<Person> people)
    {
        foreach (var person in people)
        {
            foreach (var address in person.Primary.Union(person.Further).Where(one => one != person.Address))
            {
                yield return (address, [person.Address!.ToString()]);
            }
        }

        var members = new GroupMembers(_directory, people.Select(static one => (one.Entry, one.Address!.ToString())));
        foreach (var group in _directory.Groups.OrderBy(static group => group.Name, StringComparer.Ordinal))
        {
            if (Hosted(group.Addresses) is not [var first, ..] addresses)
            {
                continue;
            }

            Groups++;
            var recipients = members.RecipientsOf(group);
            if (recipients is null or [])
            {
                Warnings.Add(first.ToString(), recipients is null
                    ? $"Skipped, because the group has more than {AliasTargets.CountMax} recipients."
                    : "The group has no alias, because none of its members has a mailbox.");
            }

            foreach (var address in addresses.Distinct())
            {
                if ((recipients ?? _aliases.GetValueOrDefault(address)?.Targets) is [_, ..] targets)
                {
                    yield return (address, targets);
                }
            }
        }
    }

    /// <summary>A user in the directory, with those addresses that are in the tenant's domains.</summary>
    private sealed record Person(DirectoryUser Entry, List<HostedAddress> Primary, List<HostedAddress> Further)
    {
        /// <summary>The addresses that may be the user's own.</summary>
        public List<HostedAddress> Candidates => Primary.Count > 0 ? Primary : Further;

        public StoredUser? User { get; set; }

        /// <summary>The user's address after the sync, or null if the entry gets no mailbox.</summary>
        public HostedAddress? Address { get; set; }
    }
}
