using System.Collections.Immutable;

namespace MailCluster.Shared.Sending;

/// <summary>How a message came to have a remote recipient. The numbers are stored.</summary>
internal enum RouteKind
{
    /// <summary>The origin named the recipient.</summary>
    Direct = 0,

    /// <summary>An alias, a user's forwarding or a Sieve redirect leads to the recipient.</summary>
    Forward = 1,

    /// <summary>The origin named an address of a hosted domain, whose mailbox is on a relay host.</summary>
    RelayHost = 2,

    /// <summary>Like <see cref="Forward"/>, to a mailbox on a relay host.</summary>
    ForwardToRelayHost = 3,

    /// <summary>The origin named an SRS address, which stands for the recipient.</summary>
    Return = 4,

    /// <summary>Like <see cref="Forward"/>, by the Sieve script of the tenant or the host.</summary>
    TenantRedirect = 5,

    /// <summary>The recipient is the tenant's archive, which gets a copy of all its mail.</summary>
    Archive = 6,
}

/// <summary>The way from the address that the origin named to one remote recipient.</summary>
/// <param name="Tenant">The last tenant that forwarded the copy, or 0 if it was not forwarded.</param>
/// <param name="User">The last user of that tenant who forwarded it, or 0 if only aliases did.</param>
/// <param name="HasCopy">True if that user's mailbox gets the message too.</param>
internal readonly record struct MailRoute(
    RouteKind Kind, TenantId Tenant = default, AccountId User = default, bool HasCopy = false)
{
    public bool IsForward =>
        Kind is RouteKind.Forward or RouteKind.ForwardToRelayHost or RouteKind.TenantRedirect or RouteKind.Archive;

    /// <summary>Further users who forward the message to the same recipient, and get no copy of it.</summary>
    public ImmutableArray<AccountId> OtherUsers
    {
        get => field.IsDefault ? [] : field;
        init => field = value.IsEmpty ? default : value;
    }

    /// <summary>The other users who have set up the redirect in the mailbox of <see cref="User"/>.</summary>
    public ImmutableArray<AccountId> Persons
    {
        get => field.IsDefault ? [] : field;
        init => field = value.IsEmpty ? default : value;
    }

    /// <summary>The users whose mailboxes keep the message if it can be neither delivered nor bounced.</summary>
    public ImmutableArray<AccountId> UsersWithoutCopy =>
        User == default || HasCopy ? OtherUsers : [User, .. OtherUsers];

    /// <summary>Returns this route for a copy that also stands for other routes to the same recipient.</summary>
    public MailRoute MergedWith(IEnumerable<MailRoute> others) => this with
    {
        OtherUsers = [.. OtherUsers.Concat(others.SelectMany(static other => other.UsersWithoutCopy)).Except([User])],
    };
}
