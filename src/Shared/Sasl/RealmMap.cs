using System.Collections.Frozen;
using MailCluster.Shared.Text;

namespace MailCluster.Shared.Sasl;

/// <summary>
/// Maps a Kerberos realm or NTLM domain to the mail domain of its users. By default, a realm maps to the domain of the
/// same name. A domain that the administrator assigns to a realm loses that default, so a realm that only shares its
/// name cannot log in to it.
/// </summary>
public sealed class RealmMap(IEnumerable<KeyValuePair<string, string>> entries)
{
    /// <summary>The default map, in which every realm maps to the domain of the same name.</summary>
    public static readonly RealmMap Same = new([]);

    private readonly FrozenDictionary<string, string> _domains =
        entries.ToFrozenDictionary(StringComparer.OrdinalIgnoreCase);

    private readonly FrozenSet<string> _given =
        entries.Select(entry => DomainName.ToAscii(entry.Value)).ToFrozenSet(StringComparer.Ordinal);

    /// <summary>
    /// Returns the mail address for "DOMAIN\user" or "user@REALM". Returns null if the name is malformed or its domain
    /// is assigned to another realm.
    /// </summary>
    public string? AddressOf(string name) =>
        (name.Contains('\\') ? PrincipalName.ParseNtlm(name) : PrincipalName.ParseKerberos(name))?.Ask(this)?.Address;

    /// <summary>
    /// Returns the realm's mail domain in lower case, or null if that domain is assigned to another realm.
    /// </summary>
    public string? DomainOf(string realm) =>
        _domains.TryGetValue(realm, out var domain) ? domain.ToLowerInvariant()
        : _given.Contains(DomainName.ToAscii(realm)) ? null
        : realm.ToLowerInvariant();
}
