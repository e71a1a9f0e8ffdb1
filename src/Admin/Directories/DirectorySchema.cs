using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Remote.Ldap;

namespace MailCluster.Frontend.Admin;

/// <summary>Says which entries are users and groups, and what their attributes mean.</summary>
internal sealed class DirectorySchema(DirectorySettings settings, bool isActiveDirectory)
{
    public const string ActiveDirectoryUsers = "(&(objectCategory=person)(objectClass=user))";
    public const string ActiveDirectoryGroups = "(objectCategory=group)";
    public const string OtherUsers = "(|(objectClass=person)(objectClass=inetOrgPerson)(objectClass=posixAccount))";

    public const string OtherGroups =
        "(|(objectClass=groupOfNames)(objectClass=groupOfUniqueNames)(objectClass=posixGroup))";

    private const string ActiveDirectoryKey = "objectGUID";
    private const string ProxyAddresses = "proxyAddresses";
    private const int KeyBytesMax = 64;

    /// <summary>ADS_UF_ACCOUNTDISABLE in userAccountControl ([MS-ADTS] §2.2.16).</summary>
    private const long AccountDisabled = 2;

    /// <summary>OpenLDAP's password policy uses this time for a lock that only an administrator can lift.</summary>
    private const string LockedForGood = "000001010000Z";

    /// <summary>Active Directory's, the standard one (RFC 4530), and that of 389 Directory Server.</summary>
    private static readonly string[] KeyAttributes = [ActiveDirectoryKey, "entryUUID", "nsUniqueId"];

    private static readonly string[] StateAttributes =
        ["userAccountControl", "accountExpires", "pwdAccountLockedTime", "nsAccountLock", "shadowExpire"];

    public bool IsActiveDirectory => isActiveDirectory;

    public LdapFilter UserFilter =>
        LdapFilter.Parse(settings.UserFilter ?? (isActiveDirectory ? ActiveDirectoryUsers : OtherUsers));

    public LdapFilter GroupFilter =>
        LdapFilter.Parse(settings.GroupFilter ?? (isActiveDirectory ? ActiveDirectoryGroups : OtherGroups));

    public ImmutableArray<string> UserAttributes =>
        [.. KeyAttributes, .. StateAttributes, "uid", settings.MailAttribute, .. settings.AliasAttributes];

    public ImmutableArray<string> GroupAttributes =>
        ["member", "uniqueMember", "memberUid", "mail", settings.MailAttribute, .. settings.AliasAttributes];

    /// <summary>Finds the entry with this key, if it still is a user. A login name never becomes part of it.</summary>
    public static LdapSearch SearchOfUser(DirectorySettings settings, string key)
    {
        var parts = key.Split(':');
        var schema = new DirectorySchema(settings, parts[0] == ActiveDirectoryKey);
        return new(
            settings.SearchBase, LdapScope.Subtree,
            LdapFilter.Both(LdapFilter.Equal(parts[0], Convert.FromHexString(parts[1])), schema.UserFilter),
            [.. StateAttributes]);
    }

    /// <summary>A lockout after wrong passwords does not count, or anyone could stop a user's mail.</summary>
    public static bool IsDisabled(LdapEntry entry, DateTimeOffset now) =>
        (Number(entry, "userAccountControl") & AccountDisabled) != 0
        || (Number(entry, "accountExpires") is > 0 and var expires && expires < now.ToFileTime())
        || (Number(entry, "shadowExpire") is > 0 and var day && day <= (now - DateTimeOffset.UnixEpoch).Days)
        || entry.Text("pwdAccountLockedTime") == LockedForGood
        || "true".Equals(entry.Text("nsAccountLock"), StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the address of an SMTP value such as "smtp:ann@example.org", and null for "X500:…".</summary>
    public static string? SmtpAddress(string value) => value.Trim().Split(':', 2) switch
    {
        [var plain] => plain.Length > 0 ? plain : null,
        [var type, var address] when type.Equals("smtp", StringComparison.OrdinalIgnoreCase) => address.Trim(),
        _ => null,
    };

    /// <returns>Null if the entry has no permanent id.</returns>
    public DirectoryUser? UserOf(LdapEntry entry, DateTimeOffset now)
    {
        // An entry that was copied from Active Directory to another server may still have its objectGUID.
        foreach (var attribute in KeyAttributes.Skip(isActiveDirectory ? 0 : 1))
        {
            if (entry.Attributes.GetValueOrDefault(attribute) is [{ Length: > 0 and <= KeyBytesMax } key])
            {
                var primary = PrimaryOf(entry);
                return new($"{attribute}:{Convert.ToHexStringLower(key.Span)}", entry.Name, primary)
                {
                    Further = [.. AllOf(entry).Except(primary)],
                    IsDisabled = IsDisabled(entry, now),
                    Uid = entry.Text("uid"),
                };
            }
        }

        return null;
    }

    public DirectoryGroup GroupOf(LdapEntry entry) => new(
        entry.Name, [.. Addresses(entry, "mail").Union(AllOf(entry))],
        [.. entry.Texts("member"), .. entry.Texts("uniqueMember").Select(WithoutUid)])
    {
        MemberUids = [.. entry.Texts("memberUid")],
    };

    private static long Number(LdapEntry entry, string attribute) =>
        long.TryParse(entry.Text(attribute), CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>A uniqueMember may end with a bit string, as in "#'0101'B" (RFC 4517 §3.3.21).</summary>
    private static string WithoutUid(string member) =>
        member.EndsWith("'B", StringComparison.Ordinal) && member.LastIndexOf("#'", StringComparison.Ordinal) is > 0
            and var at ? member[..at] : member;

    private static IEnumerable<string> Addresses(LdapEntry entry, string attribute) =>
        entry.Texts(attribute).Select(SmtpAddress).OfType<string>();

    private IEnumerable<string> AllOf(LdapEntry entry) =>
        settings.AliasAttributes.Prepend(settings.MailAttribute).SelectMany(name => Addresses(entry, name));

    /// <summary>Exchange marks the primary one of the proxyAddresses with "SMTP:" in upper case.</summary>
    private ImmutableArray<string> PrimaryOf(LdapEntry entry) =>
        settings.MailAttribute.ToUpperInvariant() is "MAIL" or "PROXYADDRESSES"
        && entry.Texts(ProxyAddresses).FirstOrDefault(
            static value => value.StartsWith("SMTP:", StringComparison.Ordinal)) is { } marked
            ? [SmtpAddress(marked)!] : [.. Addresses(entry, settings.MailAttribute)];
}
