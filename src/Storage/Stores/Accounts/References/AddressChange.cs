using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Storage.Stores.Accounts.References;

internal enum ChangeKind
{
    Rename,
    Move,
    Remove,
}

/// <summary>Replaces the addresses in a script of the console's rule editor.</summary>
/// <param name="map">Gets an address, or "@domain". Returns its replacement, or null to leave it.</param>
/// <returns>Null if another program or a person wrote the script.</returns>
internal delegate string? RuleRewriter(string content, Func<string, string?> map);

/// <summary>Says what happens to a domain, or to some of its addresses.</summary>
/// <param name="Domain">The domain as it is before the change.</param>
internal sealed record AddressChange(ChangeKind Kind, DomainRecord Domain)
{
    public string OldName { get; } = DomainName.ToAscii(Domain.Name);

    /// <summary>The domain of the renamed addresses.</summary>
    public string NewName { get; init; } = Domain.Name;

    public TenantId NewTenant { get; init; } = Domain.Tenant;

    /// <summary>The new local parts by the folded old ones. Null means the whole domain.</summary>
    public IReadOnlyDictionary<string, string>? LocalParts { get; init; }

    /// <summary>True if mail to the old addresses still arrives after a rename.</summary>
    public bool KeepsAlias { get; init; }

    /// <summary>
    /// True for a directory sync, whose plan lists the alias targets to change. A search for them in each batch would
    /// make a mass rename quadratic.
    /// </summary>
    public bool IsBySync { get; init; }

    /// <summary>
    /// For one batch of a mass rename, the users whose scripts and lists name its addresses. If this is null, the rows
    /// of all the tenant's users are searched.
    /// </summary>
    public long[]? Holders { get; init; }

    /// <summary>True if the addresses are a group's, and so have no mailbox.</summary>
    public bool IsOfGroup { get; init; }

    public bool IsRename => Kind == ChangeKind.Rename;

    public bool IsMove => Kind == ChangeKind.Move;

    public bool IsOfDomain => LocalParts is null;

    public static AddressChange Rename(DomainRecord domain, string name, bool keepsAlias) =>
        new(ChangeKind.Rename, domain) { NewName = name, KeepsAlias = keepsAlias };

    public static AddressChange Rename(AccountRecord user, string localPart, string domain, bool keepsAlias) =>
        Rename(new(user.Domain, user.Tenant, user.DomainName), domain, keepsAlias) with
        {
            LocalParts = new Dictionary<string, string> { [Folded.LocalPart(user.LocalPart)] = localPart },
        };

    public static AddressChange Move(DomainRecord domain, TenantId tenant) =>
        new(ChangeKind.Move, domain) { NewTenant = tenant };

    public static AddressChange Remove(DomainRecord domain) => new(ChangeKind.Remove, domain);

    public static AddressChange Remove(DomainRecord domain, IEnumerable<string> localParts) =>
        new(ChangeKind.Remove, domain) { LocalParts = localParts.ToDictionary(Folded.LocalPart) };

    /// <summary>Describes what happens to the old addresses of a group, with one change for each domain.</summary>
    /// <param name="next">The address that replaces them, or null.</param>
    public static IEnumerable<AddressChange> OfGroup(IEnumerable<HostedAddress> old, HostedAddress? next) =>
        old.GroupBy(static address => address.Domain).Select(same =>
            (next is null ? Remove(same.Key) : Rename(same.Key, next.Domain.Name, keepsAlias: false)) with
            {
                LocalParts = same.ToDictionary(static one => one.Name, one => (next ?? one).LocalPart),
                IsOfGroup = true,
            });

    public static AddressChange Remove(AccountRecord user) =>
        Remove(new(user.Domain, user.Tenant, user.DomainName), [user.LocalPart]);
}
