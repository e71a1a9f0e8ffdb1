using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Remote.Ldap;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Accounts.Ldap;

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
    private const int KeyBytesMax = 255;

    /// <summary>Authentik's state of a user. Its entries have their permanent id in "uid".</summary>
    private const string AuthentikActive = "ak-active";

    private const string RecipientType = "msExchRecipientTypeDetails";

    /// <summary>The bits for shared, room and equipment mailboxes, and for their remote forms in a hybrid.</summary>
    private const long SharedTypes = 4 | 16 | 32 | (1L << 33) | (1L << 34) | (1L << 35);

    /// <summary>ADS_UF_ACCOUNTDISABLE in userAccountControl ([MS-ADTS] §2.2.16).</summary>
    private const long AccountDisabled = 2;

    /// <summary>OpenLDAP's password policy uses this time for a lock that only an administrator can lift.</summary>
    private const string LockedForGood = "000001010000Z";

    /// <summary>The ids of Active Directory, RFC 4530, 389 Directory Server and FreeIPA.</summary>
    private static readonly string[] KeyAttributes = [ActiveDirectoryKey, "entryUUID", "nsUniqueId", "ipaUniqueID"];

    private static readonly string[] StateAttributes =
    [
        "userAccountControl", "accountExpires", "pwdAccountLockedTime", "nsAccountLock", "shadowExpire",
        AuthentikActive,
    ];

    public bool IsActiveDirectory => isActiveDirectory;

    public LdapFilter UserFilter =>
        LdapFilter.Parse(settings.UserFilter ?? (isActiveDirectory ? ActiveDirectoryUsers : OtherUsers));

    public LdapFilter GroupFilter =>
        LdapFilter.Parse(settings.GroupFilter ?? (isActiveDirectory ? ActiveDirectoryGroups : OtherGroups));

    public ImmutableArray<string> UserAttributes =>
    [
        .. KeyAttributes, settings.IdAttribute ?? "uid", "uid", .. StateAttributes, RecipientType, .. MailAttributes,
        "displayName", "givenName", "sn", "cn",
    ];

    public ImmutableArray<string> GroupAttributes =>
    [
        "member", "uniqueMember", "memberUid", .. MailAttributes, .. KeyAttributes, settings.IdAttribute ?? "cn", "cn",
    ];

    public ImmutableArray<string> MailAttributes =>
        ["mail", settings.MailAttribute, .. settings.AliasAttributes, .. RoutingAttributes.Names];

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
        || "false".Equals(entry.Text(AuthentikActive), StringComparison.OrdinalIgnoreCase)
        || "true".Equals(entry.Text("nsAccountLock"), StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the address of an SMTP value such as "smtp:ann@example.org", and null for "X500:…".</summary>
    public static string? SmtpAddress(string value) => value.Trim().Split(':', 2) switch
    {
        [var plain] => plain.Length > 0 ? plain : null,
        [var type, var address] when type.Equals("smtp", StringComparison.OrdinalIgnoreCase) => address.Trim(),
        _ => null,
    };

    public DirectoryUser UserOf(LdapEntry entry, DateTimeOffset now)
    {
        var (keys, primary) = (KeysOf(entry).ToList(), PrimaryOf(entry));
        var (isDisabled, isShared) = (IsDisabled(entry, now), (Number(entry, RecipientType) & SharedTypes) != 0);
        return new(keys.FirstOrDefault(""), entry.Name, primary)
        {
            OtherKeys = [.. keys.Skip(1)],
            Further = [.. AllOf(entry).Except(primary)],
            IsDisabled = isDisabled && !isShared,
            HasNoLogin = isDisabled && isShared,
            Target = entry.Text(RoutingAttributes.Target),
            Ignored = RoutingAttributes.In(entry, AllOf(entry)).Remove(RoutingAttributes.Target),
            Uid = entry.Text("uid"),

            // RFC 2798 §2.3. The common name comes last, because it is often a login name and may have several values.
            DisplayName = PersonName.Clean(entry.Text("displayName")) ?? PersonName.Clean(
                entry.Text("givenName") is { } given
                    ? $"{given} {entry.Text("sn")}" : entry.Texts("cn").Min(StringComparer.Ordinal)),
        };
    }

    public DirectoryGroup GroupOf(LdapEntry entry) => new(
        entry.Name, AddressesOf(entry), [.. entry.Texts("member"), .. entry.Texts("uniqueMember").Select(WithoutUid)])
    {
        Keys = [.. KeysOf(entry)],
        CommonName = entry.Texts("cn").Min(StringComparer.Ordinal),
        MemberUids = [.. entry.Texts("memberUid")],
        Ignored = RoutingAttributes.In(entry, AddressesOf(entry)),
    };

    /// <returns>Null if the contact has no SMTP address.</returns>
    public DirectoryContact? ContactOf(LdapEntry entry)
    {
        var target = Addresses(entry, RoutingAttributes.Target).FirstOrDefault();
        var ignored = RoutingAttributes.In(entry, AddressesOf(entry));
        return (target ?? Addresses(entry, "mail").FirstOrDefault()) is not { } address ? null
            : new(entry.Name, address)
            {
                Further = AddressesOf(entry),
                Ignored = target is null ? ignored : ignored.Remove(RoutingAttributes.Target),
            };
    }

    public ImmutableArray<string> AddressesOf(LdapEntry entry) => [.. Addresses(entry, "mail").Union(AllOf(entry))];

    private static long Number(LdapEntry entry, string attribute) =>
        long.TryParse(entry.Text(attribute), CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>A uniqueMember may end with a bit string, as in "#'0101'B" (RFC 4517 §3.3.21).</summary>
    private static string WithoutUid(string member) =>
        member.EndsWith("'B", StringComparison.Ordinal) && member.LastIndexOf("#'", StringComparison.Ordinal) is > 0
            and var at ? member[..at] : member;

    private static IEnumerable<string> Addresses(LdapEntry entry, string attribute) =>
        entry.Texts(attribute).Select(SmtpAddress).OfType<string>();

    /// <summary>Lists the entry's ids, the preferred one first.</summary>
    private IEnumerable<string> KeysOf(LdapEntry entry)
    {
        // An entry that was copied from Active Directory to another server may still have its objectGUID.
        var known = KeyAttributes.Skip(isActiveDirectory ? 0 : 1)
            .Concat(entry.Attributes.ContainsKey(AuthentikActive) ? ["uid"] : []).ToList();
        if (settings.IdAttribute is { } chosen)
        {
            // The spelling "objectGUID" in a key stands for Active Directory, so other names are in lower case.
            known.Insert(0, known.Find(name => name.Equals(chosen, StringComparison.OrdinalIgnoreCase))
                ?? chosen.ToLowerInvariant());
        }

        foreach (var attribute in known.Distinct())
        {
            if (entry.Attributes.GetValueOrDefault(attribute) is [{ Length: > 0 and <= KeyBytesMax } key])
            {
                yield return $"{attribute}:{Convert.ToHexStringLower(key.Span)}";
            }
        }
    }

    private IEnumerable<string> AllOf(LdapEntry entry) =>
        settings.AliasAttributes.Prepend(settings.MailAttribute).SelectMany(name => Addresses(entry, name));

    /// <summary>Exchange marks the primary one of the proxyAddresses with "SMTP:" in upper case.</summary>
    private ImmutableArray<string> PrimaryOf(LdapEntry entry) =>
        settings.MailAttribute.ToUpperInvariant() is "MAIL" or "PROXYADDRESSES"
        && entry.Texts(ProxyAddresses).FirstOrDefault(
            static value => value.StartsWith("SMTP:", StringComparison.Ordinal)) is { } marked
            ? [SmtpAddress(marked)!] : [.. Addresses(entry, settings.MailAttribute)];
}
