using MailCluster.Shared.Sharing;

namespace MailCluster.Import.Acls;

/// <summary>The kinds of identifiers in Dovecot's order of precedence, from the lowest (doveadm-acl(1)).</summary>
internal enum AclSubject
{
    Anyone,
    Authenticated,
    Group,
    Owner,
    User,
    GroupOverride,
}

/// <summary>One entry of a folder's access control list on the old server.</summary>
/// <param name="Text">The entry as the operator finds it there, for the report.</param>
/// <param name="Name">The user or group; empty for the other subjects.</param>
internal sealed record AclEntry(string Text, AclSubject Subject, string Name, bool IsNegative, AccessRights Rights)
{
    /// <summary>The entry comes from Dovecot's global file, which takes precedence over the folder's.</summary>
    public bool IsGlobal { get; init; }

    public int Precedence => (int)Subject + (IsGlobal ? 10 : 0);

    /// <summary>Reads an entry of GETACL (RFC 4314 §3.6), with the prefixes of Dovecot and Cyrus.</summary>
    public static AclEntry OfImap(string identifier, string letters)
    {
        var isNegative = identifier is ['-', ..] or ['#', '-', ..];
        var isGlobal = identifier is ['#', ..] or ['-', '#', ..];
        var (subject, name) = identifier[((isNegative ? 1 : 0) + (isGlobal ? 1 : 0))..] switch
        {
            "anyone" or "anonymous" => (AclSubject.Anyone, ""),
            "authenticated" => (AclSubject.Authenticated, ""),
            "owner" => (AclSubject.Owner, ""),
            ['!', '$', .. var group] => (AclSubject.GroupOverride, group),
            ['$', .. var group] => (AclSubject.Group, group),
            ['g', 'r', 'o', 'u', 'p', ':', .. var group] => (AclSubject.Group, group),
            var user => (AclSubject.User, user),
        };

        // A server adds "c" and "d" if any one of their rights is present, so they count only without those rights.
        var isOld = !letters.AsSpan().ContainsAny("kxte");
        var rights = AccessRights.None;
        foreach (var letter in letters.Where(letter => isOld || letter is not ('c' or 'd')))
        {
            rights |= RightsText.TryParse($"{letter}", out var one) ? one : AccessRights.None;
        }

        return new($"the ACL entry \"{identifier} {letters}\"", subject, name, isNegative, rights)
        {
            IsGlobal = isGlobal,
        };
    }
}
