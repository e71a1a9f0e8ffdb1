using System.Collections.Immutable;
using MailCluster.Admin.Accounts.Aliases;
using MailCluster.Admin.Operations;
using MailCluster.Remote.Ldap;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Finds the recipients of groups, including those of nested groups.</summary>
internal sealed class GroupMembers
{
    /// <summary>Members visited for all groups together. It bounds the time and memory that nesting can take.</summary>
    private const int VisitsMax = 10_000_000;

    private readonly Dictionary<DirectoryGroup, (string[] Recipients, DirectoryGroup[] Groups)> _members =
        new(ReferenceEqualityComparer.Instance);

    /// <summary>Compared by reference, because a contact with a user's address gives that user no rights.</summary>
    private readonly HashSet<string> _contacts = new(ReferenceEqualityComparer.Instance);

    private int _visits;
    private long _userVisits;

    /// <param name="users">The users who have a mailbox, with their addresses.</param>
    public GroupMembers(DirectoryContents contents, IEnumerable<(DirectoryUser Entry, string Address)> users)
    {
        var (recipients, uids) = (new Dictionary<string, string>(), new Dictionary<string, string>());
        foreach (var (entry, address) in users)
        {
            recipients[DistinguishedName.Fold(entry.Name)] = address;
            if (entry.Uid is { } uid)
            {
                _ = uids.TryAdd(uid, address);
            }
        }

        foreach (var (name, address) in contents.Contacts)
        {
            if (MailAddressText.TrySplitNew(address, false, out _, out _, out _))
            {
                _ = (recipients.TryAdd(DistinguishedName.Fold(name), address), _contacts.Add(address));
            }
        }

        var groups = contents.Groups.ToLookup(static group => DistinguishedName.Fold(group.Name));
        foreach (var group in contents.Groups)
        {
            var names = group.Members.ConvertAll(DistinguishedName.Fold);
            _members[group] = (
                [
                    .. names.Select(recipients.GetValueOrDefault)
                        .Concat(group.MemberUids.Select(uids.GetValueOrDefault)).OfType<string>(),
                ],
                [.. names.SelectMany(name => groups[name].Take(1))]);
        }
    }

    /// <returns>The sorted addresses, or null if some are unknown or there are more than an alias can have.</returns>
    /// <exception cref="LdapException">All groups together are too large.</exception>
    public ImmutableArray<string>? RecipientsOf(DirectoryGroup group)
    {
        var recipients = new SortedSet<string>(StringComparer.Ordinal);
        var seen = new HashSet<DirectoryGroup>(ReferenceEqualityComparer.Instance) { group };
        var waiting = new Queue<DirectoryGroup>([group]);
        while (waiting.TryDequeue(out var next))
        {
            if (next.IsIncomplete)
            {
                return null;
            }

            var (direct, nested) = _members[next];
            Count(1 + nested.Length + Math.Min(direct.Length, AliasTargets.CountMax));
            foreach (var address in direct)
            {
                if (recipients.Add(address) && recipients.Count > AliasTargets.CountMax)
                {
                    return null;
                }
            }

            foreach (var inner in nested.Where(seen.Add))
            {
                waiting.Enqueue(inner);
            }
        }

        // Each further address of the group gets the whole list too.
        Count((long)recipients.Count * (group.Addresses.Length - 1));
        return [.. recipients];
    }

    /// <summary>Lists the users of a group and of the groups in it, each once. It stops above the limit.</summary>
    /// <param name="users">The users by address. A contact is not among them.</param>
    /// <returns>Null if some members are unknown, or if all groups together are too large.</returns>
    public List<SyncedMember>? UsersOf(DirectoryGroup group, IReadOnlyDictionary<string, SyncedMember> users, int limit)
    {
        var found = new HashSet<SyncedMember>(ReferenceEqualityComparer.Instance);
        var seen = new HashSet<DirectoryGroup>(ReferenceEqualityComparer.Instance) { group };
        var waiting = new Queue<DirectoryGroup>([group]);
        while (found.Count <= limit && waiting.TryDequeue(out var next))
        {
            var (direct, nested) = _members[next];
            if (next.IsIncomplete || (_userVisits += 1 + direct.Length + nested.Length) > VisitsMax)
            {
                return null;
            }

            found.UnionWith(direct.Where(address => !_contacts.Contains(address))
                .Select(users.GetValueOrDefault).OfType<SyncedMember>());
            foreach (var inner in nested.Where(seen.Add))
            {
                waiting.Enqueue(inner);
            }
        }

        return [.. found];
    }

    private void Count(long visits) => _visits = _visits + visits <= VisitsMax ? _visits + (int)visits
        : throw new LdapException(
            $"The groups have more than {VisitsMax} members in all. Use a narrower group filter.");
}
