using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Aliases;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts.Ldap;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Lists the steps that make a tenant match its directory. It does no I/O.</summary>
internal sealed class SyncPlan
{
    private readonly DirectoryContents _directory;
    private readonly TenantContents _tenant;
    private readonly RenamedDomains _renamed;
    private readonly Dictionary<string, DomainRecord> _domains;
    private readonly Dictionary<HostedAddress, StoredAlias> _aliases;

    /// <summary>The user at each address after the steps so far. The value is null for a new user.</summary>
    private readonly Dictionary<HostedAddress, StoredUser?> _holders;

    /// <summary>The entry of each existing user who has one.</summary>
    private readonly Dictionary<long, Person> _entries = [];
    private readonly List<SyncStep> _steps = [];

    /// <param name="keepsLocalUsers">Skips an entry whose address belongs to a local user.</param>
    /// <param name="relinks">Gives an entry the mailbox of a vanished entry that had the same address.</param>
    /// <param name="diverts">Follows targetAddress even for a mailbox that exists here.</param>
    public SyncPlan(
        DirectoryContents directory, TenantContents tenant, bool keepsLocalUsers, bool relinks, bool diverts = false)
    {
        (_directory, _tenant) = (directory, tenant);
        _renamed = new(directory, tenant);
        _domains = new(_renamed.ByOldName);
        foreach (var domain in tenant.Domains)
        {
            _ = _domains.TryAdd(DomainName.ToAscii(domain.Name), domain);
        }

        _aliases = tenant.Aliases.ToDictionary(static alias => alias.Address);
        _holders = tenant.Users.ToDictionary(static user => user.Address, static user => (StoredUser?)user);

        // The order decides conflicts, so it must not depend on the server. Enabled users get the free places first.
        List<Person> people =
        [
            .. directory.Users.OrderBy(static user => user.IsDisabled)
                .ThenBy(static user => user.Key, StringComparer.Ordinal)
                .ThenBy(static user => user.Name, StringComparer.Ordinal)
                .Select(user => new Person(user, Hosted(user.Primary), Hosted(user.Further)))
                .Where(static person => person.Candidates.Count > 0),
        ];
        Match(people);
        Users = people.Count;
        Rename(people);
        SetNames(people);
        Place(people.Where(static person => person.Address is null), keepsLocalUsers, relinks);
        SuspendAndResume();
        var placed = people.FindAll(static person => person.Address is not null);
        PlanAliases(placed, PlanForwarding(placed, diverts));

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

    /// <inheritdoc cref="SyncLimits.ReasonToStop"/>
    public string? ReasonToStop(int? limit, int confirmed) => SyncLimits.ReasonToStop(this, _tenant, limit, confirmed);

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

    /// <summary>Returns null, without a warning, for an address outside the tenant's domains.</summary>
    private HostedAddress? HostedOrNull(string address) =>
        MailAddressText.TrySplitNew(address, false, out var localPart, out var name, out _)
        && _domains.TryGetValue(DomainName.ToAscii(name), out var domain) ? new(domain, localPart) : null;

    /// <summary>user+tag leads to the user, unless it is a user or an alias of its own.</summary>
    private string WithoutTag(string target) => target.IndexOf('+', StringComparison.Ordinal) is > 0 and var plus
        && HostedOrNull(target) is { } hosted && !_holders.ContainsKey(hosted) && !_aliases.ContainsKey(hosted)
            ? target[..plus] + target[target.LastIndexOf('@')..] : target;

    private void WarnOfIgnored(HostedAddress address, IEnumerable<string> attributes)
    {
        foreach (var attribute in attributes)
        {
            Warnings.Add(address.ToString(), RoutingAttributes.Warning(attribute));
        }
    }

    private bool IsLocalAlias(HostedAddress address) =>
        _aliases.GetValueOrDefault(address) is { IsFromDirectory: false };

    private void Match(List<Person> people)
    {
        // Of several entries with one id, the user's own is the one that has the user's address.
        var byKey = people.SelectMany(static person => person.Entry.OtherKeys.Add(person.Entry.Key)
            .Select(key => (Key: key, Person: person))).ToLookup(static one => one.Key, static one => one.Person);
        foreach (var user in _tenant.Users.Where(static user => user.Key is not null))
        {
            if (byKey[user.Key!].Where(static one => one.User is null)
                .MaxBy(one => one.Candidates.Contains(user.Address)) is { } person)
            {
                Pair(person, user);
            }
        }

        var taken = people.Where(static one => one.User is not null).Select(static one => one.Entry.Key).ToHashSet();
        foreach (var person in people.Where(static one => one.User is null))
        {
            if (person.Entry.Key.Length > 0 && taken.Add(person.Entry.Key))
            {
                continue;
            }

            // A user whose entry has lost its id is still in the directory, and keeps getting mail.
            person.IsUnusable = true;
            if (person.Entry.Key.Length == 0 && _holders.GetValueOrDefault(person.Candidates[0])
                is { Key: { }, IsSuspendedBySync: false } user && !_entries.ContainsKey(user.Id))
            {
                Pair(person, user);
            }

            Warnings.Add($"{person.Candidates[0]} ({person.Entry.Name})", person.Entry.Key.Length == 0
                ? "The entry has no permanent id that the bind account can read, so it gets no new mailbox or login."
                : "Skipped, because another entry has the same permanent id.");
        }

        _ = people.RemoveAll(static person => person is { IsUnusable: true, User: null });

        void Pair(Person person, StoredUser user) =>
            (person.User, person.Address, _entries[user.Id]) = (user, user.Address, person);
    }

    private void Rename(List<Person> people)
    {
        var moving = people.FindAll(static one => one.Address is { } address && !one.Candidates.Contains(address));
        moving = [.. moving.OrderBy(static one => (one.Address!.Domain.Id.Value, one.Candidates[0].Domain.Id.Value))];
        var waiting = moving.ToLookup(static person => person.Candidates[0]);
        var references = (moving.Count == 0 ? [] : _tenant.Aliases)
            .SelectMany(static alias => alias.Targets.Select((to, at) => new StoredTarget(alias.Address, at, to)))
            .ToLookup(reference => DomainName.FoldAddress(WithoutTag(reference.Target)));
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
                _ = (_holders.Remove(from), _aliases.Remove(to));
                if (_aliases.Remove(from, out var forwarding))
                {
                    _aliases[to] = forwarding with { Address = to };
                }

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

    private void SetNames(List<Person> people) => _steps.AddRange(people
        .Where(static one => one is { User: { } user, Entry.DisplayName: { } name } && name != user.DisplayName)
        .Select(static one =>
            new SyncStep(SyncAction.SetName, one.Address!) { User = one.User, DisplayName = one.Entry.DisplayName }));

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
                HasNoLogin = person.Entry.HasNoLogin, DisplayName = person.Entry.DisplayName,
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
            if (!user.IsSuspendedBySync && (person?.Entry.IsDisabled ?? user.Key is not null))
            {
                _steps.Add(new(SyncAction.Suspend, user.Address) { User = user, IsDisabled = person is not null });
            }
            else if (user.IsSuspendedBySync && person is { Entry.IsDisabled: false })
            {
                _steps.Add(new(SyncAction.Resume, person.Address!) { User = user });
            }

            // An earlier version has closed the login without making the user a shared mailbox.
            if (person is { Entry: { IsDisabled: false, HasNoLogin: var hasNoLogin } }
                && (hasNoLogin != user.HasNoLogin || (hasNoLogin && !user.IsShared)))
            {
                _steps.Add(new(SyncAction.SetLogin, person.Address!) { User = user, HasNoLogin = hasNoLogin });
            }
        }
    }

    /// <returns>The addresses of the users whose forwarding from the directory must not be removed.</returns>
    private HashSet<HostedAddress> PlanForwarding(List<Person> people, bool diverts)
    {
        // A user who has vanished is suspended and forwards nothing. The forwarding applies again on return.
        HashSet<HostedAddress> kept =
            [.. _tenant.Users.Where(user => !_entries.ContainsKey(user.Id)).Select(static user => user.Address)];
        var added = new Dictionary<HostedAddress, string>();
        foreach (var person in people)
        {
            var address = person.Address!;
            WarnOfIgnored(address, person.Entry.Ignored);
            if (TargetOf(person) is not { } target)
            {
                continue;
            }

            if (person.User is null)
            {
                // An alias that has this address now must give way to the new user.
                added[address] = target;
                continue;
            }

            _ = kept.Add(address);
            if (IsStored(address, [target]))
            {
                continue;
            }
            else if (IsLocalAlias(address))
            {
                Warnings.Add(
                    $"{address} to {target}", "targetAddress is ignored, because the user has local forwarding.");
            }
            else if (diverts || _aliases.ContainsKey(address))
            {
                _steps.Add(new(SyncAction.Forward, address) { User = person.User, Targets = [target] });
            }
            else
            {
                Warnings.Add(
                    $"{address} to {target}",
                    "The mail stays here although the entry has a targetAddress, because the mailbox exists already. "
                    + "To forward it, sync with --divert.");
            }
        }

        for (var index = 0; index < _steps.Count; index++)
        {
            if (_steps[index] is { Action: SyncAction.Add } step && added.TryGetValue(step.Address, out var target))
            {
                _steps[index] = step with { Targets = [target] };
            }
        }

        return kept;
    }

    /// <summary>Returns where the user's mail should go, or null if it stays here.</summary>
    private string? TargetOf(Person person)
    {
        if (person.Entry.Target is not { } value)
        {
            return null;
        }

        if (DirectorySchema.SmtpAddress(value) is not { } target
            || !MailAddressText.TrySplitNew(target, false, out _, out _, out _))
        {
            WarnOfIgnored(person.Address!, [RoutingAttributes.Target]);
            return null;
        }

        return HostedOrNull(target) is { } hosted
            && (hosted == person.Address || person.Primary.Contains(hosted) || person.Further.Contains(hosted))
            ? null : _renamed.Current(target);
    }

    private void PlanAliases(List<Person> people, HashSet<HostedAddress> forwarded)
    {
        var wanted = new Dictionary<HostedAddress, SyncStep>();
        var members = new GroupMembers(_directory, people.Select(static one => (one.Entry, one.Address!.ToString())));
        var groups = new GroupPlan(
            _directory, _tenant, members,
            people.ToDictionary(
                static one => one.Address!.ToString(),
                static one => new SyncedMember(one.User?.Id, one.Address!, one.Entry.Key)),
            group => group.Addresses.Any(address => HostedOrNull(address) is not null));
        _steps.AddRange(groups.Steps);

        // An address that two entries list stays where it points now.
        foreach (var alias in RequestedAliases(people, members, groups)
            .OrderBy(one => !IsStored(one.Address, one.Targets)))
        {
            var address = alias.Address;
            if (IsLocalAlias(address) && IsStored(address, alias.Targets))
            {
                continue;
            }

            if (_holders.ContainsKey(address) || IsLocalAlias(address) || !wanted.TryAdd(address, alias))
            {
                Warnings.Add(address.ToString(), "No alias was made, because a user or another alias has the address.");
            }
        }

        // The old address of a renamed user becomes an alias in the same commit, so that no mail to it bounces.
        for (var index = 0; index < _steps.Count; index++)
        {
            if (_steps[index] is { Action: SyncAction.Rename } step && wanted.Remove(step.User!.Address, out var kept))
            {
                _steps[index] = step with { Targets = kept.Targets, IsGroup = kept.IsGroup, GroupKey = kept.GroupKey };
            }
        }

        _steps.AddRange(_aliases.Values.Where(alias => alias.IsFromDirectory && !wanted.ContainsKey(alias.Address)
                && !forwarded.Contains(alias.Address))
            .Select(static alias => new SyncStep(SyncAction.RemoveAlias, alias.Address)));
        _steps.AddRange(wanted.Values.Where(alias => !IsStored(alias.Address, alias.Targets)
            || _aliases[alias.Address].GroupKey != alias.GroupKey
            || (alias.Targets.Length == 1 && _aliases[alias.Address].IsGroup != alias.IsGroup)));
    }

    private bool IsStored(HostedAddress address, ImmutableArray<string> targets) =>
        _aliases.TryGetValue(address, out var alias)
        && alias.Targets.SequenceEqual(targets, StringComparer.OrdinalIgnoreCase);

    private IEnumerable<SyncStep> RequestedAliases(List<Person> people, GroupMembers members, GroupPlan groups)
    {
        foreach (var person in people)
        {
            foreach (var address in person.Primary.Union(person.Further).Where(one => one != person.Address))
            {
                yield return new(SyncAction.SetAlias, address) { Targets = [person.Address!.ToString()] };
            }
        }

        foreach (var alias in _directory.Contacts.OrderBy(static one => one.Name, StringComparer.Ordinal)
            .SelectMany(AliasesOf))
        {
            yield return alias;
        }

        foreach (var address in _directory.Unsupported.Select(HostedOrNull).OfType<HostedAddress>().Distinct()
            .Where(one => !IsLocalAlias(one) && !_holders.ContainsKey(one)))
        {
            Warnings.Add(
                address.ToString(), "Skipped, because it is a dynamic group or a public folder. Add an alias.");
        }

        foreach (var group in _directory.Groups.OrderBy(static group => group.Name, StringComparer.Ordinal))
        {
            if (Hosted(group.Addresses) is not [var first, ..] addresses)
            {
                continue;
            }

            Groups++;
            WarnOfIgnored(first, group.Ignored);
            var recipients = members.RecipientsOf(group)?.Select(_renamed.Current).Distinct().ToImmutableArray();
            if (recipients is null or [])
            {
                Warnings.Add(first.ToString(), recipients is null
                    ? $"Skipped, because the group has more than {AliasTargets.CountMax} recipients, or some of "
                        + "its members cannot be read."
                    : "The group has no alias, because none of its members has a mailbox.");
            }

            foreach (var address in addresses.Distinct())
            {
                if ((recipients ?? _aliases.GetValueOrDefault(address)?.Targets) is [_, ..] targets)
                {
                    yield return new(SyncAction.SetAlias, address)
                    {
                        Targets = targets, IsGroup = true, GroupKey = groups.KeyOf(group),
                    };
                }
            }
        }
    }

    /// <summary>A contact's addresses in the tenant's domains lead to its address elsewhere.</summary>
    private IEnumerable<SyncStep> AliasesOf(DirectoryContact contact)
    {
        var (target, current) = (HostedOrNull(contact.Address), _renamed.Current(contact.Address));
        var addresses = Hosted([.. contact.Further.Where(one => HostedOrNull(one) is not null)]).Distinct().ToList();
        var isValid = MailAddressText.TrySplitNew(contact.Address, false, out _, out _, out _);
        if (addresses is [var first, ..])
        {
            WarnOfIgnored(first, isValid ? contact.Ignored : contact.Ignored.Union([RoutingAttributes.Target]));
        }

        return addresses.Where(address => isValid && address != target)
            .Select(address => new SyncStep(SyncAction.SetAlias, address) { Targets = [current] });
    }

    /// <summary>A user in the directory, with those addresses that are in the tenant's domains.</summary>
    private sealed record Person(DirectoryUser Entry, List<HostedAddress> Primary, List<HostedAddress> Further)
    {
        /// <summary>The addresses that may be the user's own.</summary>
        public List<HostedAddress> Candidates => Primary.Count > 0 ? Primary : Further;

        public StoredUser? User { get; set; }

        /// <summary>The entry has no id of its own.</summary>
        public bool IsUnusable { get; set; }

        /// <summary>The user's address after the sync, or null if the entry gets no mailbox.</summary>
        public HostedAddress? Address { get; set; }
    }
}
