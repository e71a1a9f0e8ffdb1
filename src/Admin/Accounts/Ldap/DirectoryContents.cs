using System.Collections.Immutable;

namespace MailCluster.Admin.Accounts.Ldap;

/// <param name="Key">
/// The entry's permanent id: the attribute's name, a colon, and its value in hexadecimal. Empty if it has none.
/// </param>
/// <param name="Name">The distinguished name.</param>
/// <param name="Primary">The candidates for the user's own address. LDAP gives their order no meaning.</param>
internal sealed record DirectoryUser(string Key, string Name, ImmutableArray<string> Primary)
{
    public ImmutableArray<string> Further { get; init; } = [];

    /// <summary>The entry's other ids. An earlier sync may have used one of them.</summary>
    public ImmutableArray<string> OtherKeys { get; init; } = [];

    public bool IsDisabled { get; init; }

    public string? DisplayName { get; init; }

    /// <summary>A shared mailbox or a room, whose account is disabled by design.</summary>
    public bool HasNoLogin { get; init; }

    /// <summary>The value of targetAddress, which says that the user's mailbox is elsewhere.</summary>
    public string? Target { get; init; }

    /// <summary>The entry's routing attributes that are not honoured.</summary>
    public ImmutableArray<string> Ignored { get; init; } = [];

    /// <summary>The name by which a posixGroup lists the user.</summary>
    public string? Uid { get; init; }
}

/// <param name="Addresses">Empty for a group that only counts as a member of others.</param>
/// <param name="Members">Distinguished names.</param>
internal sealed record DirectoryGroup(string Name, ImmutableArray<string> Addresses, List<string> Members)
{
    /// <summary>The entry's permanent ids, the preferred one first. Without one, it gets only its aliases.</summary>
    public ImmutableArray<string> Keys { get; init; } = [];

    public string? CommonName { get; init; }

    public ImmutableArray<string> MemberUids { get; init; } = [];

    /// <inheritdoc cref="DirectoryUser.Ignored"/>
    public ImmutableArray<string> Ignored { get; init; } = [];

    /// <summary>Some members could not be read.</summary>
    public bool IsIncomplete { get; set; }
}

/// <summary>A person outside the organization.</summary>
/// <param name="Address">Where the contact's mail goes.</param>
internal sealed record DirectoryContact(string Name, string Address)
{
    /// <summary>The contact's other addresses. Those in the tenant's domains become aliases.</summary>
    public ImmutableArray<string> Further { get; init; } = [];

    /// <inheritdoc cref="DirectoryUser.Ignored"/>
    public ImmutableArray<string> Ignored { get; init; } = [];
}

/// <summary>The entries that a sync has read from a directory.</summary>
internal sealed class DirectoryContents
{
    public List<DirectoryUser> Users { get; } = [];

    public List<DirectoryGroup> Groups { get; } = [];

    public List<DirectoryContact> Contacts { get; } = [];

    /// <summary>The addresses of Exchange's dynamic groups and public folders, which are not copied.</summary>
    public List<string> Unsupported { get; } = [];

    public SyncWarnings Warnings { get; } = new();
}
