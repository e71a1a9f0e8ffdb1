using MailCluster.Shared.Sharing;

namespace MailCluster.Import.Acls;

/// <summary>
/// Turns an access control list into grants. Grants only add up, whereas in Dovecot a negative entry or one of higher
/// precedence takes rights away. Each grant therefore keeps only the rights that no such entry can take from anybody.
/// </summary>
/// <param name="owner">The address of the mailbox.</param>
/// <param name="mailboxes">The addresses here by the logins on the old server, where they are known.</param>
internal sealed class AclTranslation(string owner, IReadOnlyDictionary<string, string> mailboxes)
{
    /// <summary>Returns the rights by identifier in lower case.</summary>
    public Dictionary<string, AccessRights> Translate(IEnumerable<AclEntry> acl, Action<string> warn)
    {
        var entries = acl.Select(entry => (Entry: entry, Grantee: GranteeOf(entry)))
            .Where(each => each.Entry.Subject != AclSubject.Owner
                && !each.Grantee.Equals(owner, StringComparison.OrdinalIgnoreCase)).ToList();
        Dictionary<string, AccessRights> grants = [];
        foreach (var (entry, grantee) in entries)
        {
            if (entry.IsNegative)
            {
                warn($"{entry.Text} denies rights, which is not possible here.");
                continue;
            }

            var (rights, cause) = (entry.Rights, "");
            foreach (var (other, otherGrantee) in entries)
            {
                var isApart = entry.Subject == AclSubject.User && other.Subject == AclSubject.User
                    && grantee != otherGrantee;
                var left = isApart ? rights : other.IsNegative ? rights & ~other.Rights
                    : other.Precedence > entry.Precedence ? rights & other.Rights : rights;
                (rights, cause) = (left, left == rights ? cause : other.Text);
            }

            if (rights != entry.Rights)
            {
                var result = rights == AccessRights.None ? "left out" : $"reduced to {RightsText.Format(rights)}";
                warn($"{entry.Text} was {result}, because {cause} may restrict it.");
            }

            if (rights != AccessRights.None)
            {
                grants[grantee] = grants.GetValueOrDefault(grantee) | rights;
            }
        }

        foreach (var (grantee, rights) in grants.Where(static grant => AccessRules.LacksLookup(grant.Value)))
        {
            warn($"{grantee} gets the rights {RightsText.Format(rights)}. {AccessRules.NoEffect}");
        }

        return grants;
    }

    private string GranteeOf(AclEntry entry) => (entry.Subject switch
    {
        AclSubject.Group or AclSubject.GroupOverride => Grantee.GroupMark + entry.Name,
        AclSubject.User => mailboxes.GetValueOrDefault(entry.Name)
            ?? (entry.Name.Contains('@', StringComparison.Ordinal) ? entry.Name
                : entry.Name + owner[owner.LastIndexOf('@')..]),
        _ => Grantee.Anyone,
    }).ToLowerInvariant();
}
