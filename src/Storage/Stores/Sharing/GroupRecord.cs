using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Storage.Stores.Sharing;

/// <param name="Id">A random number, so that no later group gets it.</param>
/// <param name="Members">The number of members, without removed users.</param>
internal sealed record GroupRecord(
    long Id, TenantId Tenant, string Name, GroupWriters Writers, bool IsFromDirectory, int Members)
{
    public long PermanentId { get; init; }

    /// <summary>The addresses in alphabetical order. Only a directory gives a group more than one.</summary>
    public ImmutableArray<string> Addresses { get; init; } = [];
}

/// <param name="Name">The user's full name, or null.</param>
internal sealed record GroupMember(AccountId Id, string Address, string? Name)
{
    public static GroupMember Of(AccountRecord user) => new(user.Id, user.Address, user.DisplayName);
}

/// <param name="HasTargets">The alias has targets of its own, which a directory has given it.</param>
internal sealed record GroupAddress(long Group, HostedAddress Address, bool HasTargets);

/// <summary>The changes that one transaction makes to a group. What is null or empty stays as it is.</summary>
internal sealed record GroupEdit
{
    public string? Name { get; init; }

    public GroupWriters? Writers { get; init; }

    /// <summary>Replaces all addresses of the group.</summary>
    public HostedAddress? Address { get; init; }

    public bool RemovesAddresses { get; init; }

    public IReadOnlyList<GroupMember> Added { get; init; } = [];

    public IReadOnlyList<GroupMember> Removed { get; init; } = [];

    /// <summary>The accounts of removed users who leave the group.</summary>
    public long[] RemovedUsers { get; init; } = [];

    /// <summary>The group's id at the SCIM provider. An empty one clears it.</summary>
    public string? ExternalId { get; init; }

    public bool Drops(HostedAddress present) => Address is null ? RemovesAddresses : Address != present;
}

internal enum GroupOutcome
{
    Done,

    /// <summary>The group, its tenant or the domain of its address is gone.</summary>
    NotFound,
    NameTaken,
    AddressTaken,
    TooManyGroups,
    TooManyMembers,
}
