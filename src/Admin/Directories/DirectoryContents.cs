using System.Collections.Immutable;

namespace MailCluster.Frontend.Admin;

/// <param name="Key">The entry's permanent id: the attribute's name, a colon, and its value in hexadecimal.</param>
/// <param name="Name">The distinguished name.</param>
/// <param name="Primary">The candidates for the user's own address. LDAP gives their order no meaning.</param>
internal sealed record DirectoryUser(string Key, string Name, ImmutableArray<string> Primary)
{
    public ImmutableArray<string> Further { get; init; } = [];

    public bool IsDisabled { get; init; }

    /// <summary>The name by which a posixGroup lists the user.</summary>
    public string? Uid { get; init; }
}

/// <param name="Addresses">Empty for a group that only counts as a member of others.</param>
/// <param name="Members">Distinguished names.</param>
internal sealed record DirectoryGroup(string Name, ImmutableArray<string> Addresses, List<string> Members)
{
    public ImmutableArray<string> MemberUids { get; init; } = [];
}

/// <summary>The entries that a sync has read from a directory.</summary>
internal sealed class DirectoryContents
{
    public List<DirectoryUser> Users { get; } = [];

    public List<DirectoryGroup> Groups { get; } = [];

    /// <summary>People outside the organization, who can be members of groups.</summary>
    public List<(string Name, string Address)> Contacts { get; } = [];

    public SyncWarnings Warnings { get; } = new();
}
