using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Accounts.References;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Storage.Stores.Accounts.Ldap;

/// <summary>An address in one of a tenant's domains. Equality ignores the case of the local part.</summary>
internal sealed record HostedAddress(DomainRecord Domain, string LocalPart)
{
    public string Name { get; } = Folded.LocalPart(LocalPart);

    public bool Equals(HostedAddress? other) => other?.Domain.Id == Domain.Id && other.Name == Name;

    public override int GetHashCode() => HashCode.Combine(Domain.Id, Name);

    public override string ToString() => $"{LocalPart}@{Domain.Name}";
}

/// <param name="Key">The id of the user's directory entry, or null for a local user.</param>
internal sealed record StoredUser(
    long Id, HostedAddress Address, string? Key, bool IsSuspended = false, bool IsSuspendedBySync = false,
    bool HasNoLogin = false, string? DisplayName = null, bool IsShared = false)
{
    /// <summary>The user stays suspended if the sync lifts its own suspension.</summary>
    public bool IsSuspendedByOthers { get; init; }
}

/// <param name="GroupKey">The directory's id of the stored group whose address this is, or null.</param>
internal sealed record StoredAlias(
    HostedAddress Address, ImmutableArray<string> Targets, bool IsFromDirectory, bool IsGroup = false,
    string? GroupKey = null);

internal readonly record struct StoredTarget(HostedAddress Alias, int Position, string Target);

/// <summary>The stored state of a tenant before a sync.</summary>
/// <param name="UsersLeft">How many more users the tenant may have.</param>
internal sealed record TenantContents(
    IReadOnlyList<DomainRecord> Domains, IReadOnlyList<StoredUser> Users, IReadOnlyList<StoredAlias> Aliases,
    long UsersLeft)
{
    /// <summary>The old names of renamed domains, newest first.</summary>
    public IReadOnlyList<NamePeriod> FormerNames { get; init; } = [];

    public IReadOnlyList<StoredGroup> Groups { get; init; } = [];
}

/// <summary>A sync runs its steps in this order, so that an address is free before it is used again.</summary>
internal enum SyncAction
{
    Suspend,
    Rename,
    RemoveAlias,

    /// <summary>An existing user becomes the user of a directory entry, and loses the local password.</summary>
    Link,
    Add,

    /// <summary>Makes a user a shared mailbox without a login, or a user again.</summary>
    SetLogin,
    Resume,
    RemoveGroup,

    /// <summary>Adds a group, or changes its name or its members.</summary>
    SetGroup,
    SetAlias,

    /// <summary>Forwards a user's mail, by an alias with the user's own address.</summary>
    Forward,
    SetName,
}

/// <param name="Address">The address of the user or alias after the step. For a group, only its domain counts.</param>
internal sealed record SyncStep(SyncAction Action, HostedAddress Address)
{
    /// <summary>The existing user, as read before the sync.</summary>
    public StoredUser? User { get; init; }

    /// <summary>For Rename: the users whose scripts and lists name the old address. Null if unknown.</summary>
    public long[]? Holders { get; init; }

    /// <summary>The id of the directory entry, for Add and Link.</summary>
    public string? Key { get; init; }

    /// <summary>The entry is disabled, so Add creates the user as suspended.</summary>
    public bool IsDisabled { get; init; }

    /// <summary>For Add and SetLogin: the user receives mail, but cannot log in.</summary>
    public bool HasNoLogin { get; init; }

    /// <summary>The user's full name, for Add, Link and SetName.</summary>
    public string? DisplayName { get; init; }

    /// <summary>For SetAlias: the alias is that of a group.</summary>
    public bool IsGroup { get; init; }

    /// <inheritdoc cref="StoredAlias.GroupKey"/>
    public string? GroupKey { get; init; }

    /// <summary>For SetGroup and RemoveGroup.</summary>
    public SyncedGroup? Group { get; init; }

    /// <summary>
    /// The alias's targets. For Rename, they are those of an alias that replaces the old address. For Add, they are
    /// the new user's forwarding.
    /// </summary>
    public ImmutableArray<string> Targets { get; init; } = [];

    /// <summary>For Rename, the targets of aliases and forwarding that have the old address.</summary>
    public ImmutableArray<StoredTarget> References { get; init; } = [];

    public ChangeNotice ToNotice()
    {
        var groups = ChangeNotice.OfGroups(Address.Domain.Tenant, Address.Domain.Name);
        var own = ChangeNotice.Of(new(User?.Id ?? 0), Address.ToString(), Topics.Directory);
        return Action switch
        {
            SyncAction.SetGroup or SyncAction.RemoveGroup => groups,
            SyncAction.SetLogin => own.And(groups),
            SyncAction.Rename =>
                own.And(ChangeNotice.OfMember(Address.Domain.Tenant, User!.Address.Name, User.Address.Domain.Name)),
            _ => own,
        };
    }
}
