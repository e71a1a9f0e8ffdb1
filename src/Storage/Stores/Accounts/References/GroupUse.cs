using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Storage.Stores.Accounts.References;

internal enum GroupEvent
{
    /// <summary>The group's addresses are replaced or removed.</summary>
    Readdressed,
    Emptied,
    Removed,
}

/// <summary>A place where a feature names a group by its id.</summary>
/// <param name="Find">Selects the names to report for the groups in the array $1.</param>
/// <param name="KindOf">Returns null if the event does not concern the place.</param>
internal sealed record GroupUse(string Find, Func<GroupEvent, ReferenceKind?> KindOf)
{
    public static readonly GroupUse Members = new(
        $"SELECT u.local_part || '@' || e.name FROM {GroupSql.Members} WHERE m.user_group = ANY ($1)",
        static change => change != GroupEvent.Removed ? null
            : new("group", "Group memberships", "They end with the group.", Follows: true));

    /// <summary>A group that has come from a directory can have that directory's contacts as further targets.</summary>
    public static readonly GroupUse OwnTargets = new(
        "SELECT t.target FROM user_group g CROSS JOIN group_address a CROSS JOIN alias_target t WHERE g.id = ANY ($1) "
        + "AND g.directory_key IS NULL AND a.user_group = g.id AND t.domain = a.domain AND t.folded = a.folded",
        static change => change == GroupEvent.Emptied ? null
            : new("group-contact", "Contacts of the group", "They get no more mail through a removed address."));

    public static readonly GroupUse Shares = new(
        $"SELECT {ShareSql.OwnerAddress} || ' with $' || x.name FROM user_group x CROSS JOIN "
        + $"{ShareSql.GrantsThenOwners} WHERE x.id = ANY ($1) AND s.grantee = -2 * x.id AND o.tenant = x.tenant",
        static change => change == GroupEvent.Readdressed ? null : new(
            "share", "Shares and shared mailboxes", change == GroupEvent.Removed ? "These rights end with the group."
                : "Nobody has these rights until the group gets a member."));
}
