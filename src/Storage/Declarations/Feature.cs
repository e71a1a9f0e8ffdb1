using MailCluster.Storage.Stores.Accounts.References;

namespace MailCluster.Storage.Declarations;

/// <summary>Declares what one feature stores for a user, a domain or a tenant, and where it names an address.</summary>
/// <param name="Name">What reports call it, such as "sender list".</param>
internal sealed record Feature(string Name, params DeclaredTable[] Tables)
{
    public IReadOnlyList<AddressUse> References { get; init; } = [];

    /// <summary>A test requires this of every feature that stores more than temporary data for a user.</summary>
    public Conversion? Conversion { get; init; }

    /// <summary>A test requires this of every feature that names a group.</summary>
    public GroupUse? OfGroups { get; init; }
}
