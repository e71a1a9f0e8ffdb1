namespace MailCluster.Storage.Stores.Sharing;

/// <summary>SQL fragments that decide which grants count. Every query of rights is built from them.</summary>
internal static class ShareSql
{
    /// <summary>
    /// The stored forms of user $1, of the user's tenant and of the user's groups in that tenant. With a join to the
    /// groups, PostgreSQL would visit every group of the tenant.
    /// </summary>
    public const string GranteesOfReader =
        "(SELECT u.id FROM account u WHERE u.id = $1 UNION ALL SELECT -2 * u.tenant - 1 FROM account u WHERE u.id = $1 "
        + "UNION ALL SELECT -2 * m.user_group FROM group_member m WHERE m.account = $1 "
        + $"AND (SELECT g.tenant FROM user_group g WHERE g.id = m.user_group) = {TenantOfReader})";

    /// <summary>The grants "s" with their owner "o" and its domain "d". A removed owner has no domain.</summary>
    public const string WithOwner =
        "share s JOIN account o ON o.id = s.mailbox JOIN domain d ON d.id = o.domain";

    /// <summary>Like <see cref="WithOwner"/>. Without CROSS JOIN, SQLite visits every user of the tenant.</summary>
    public const string GrantsThenOwners =
        "share s CROSS JOIN account o JOIN domain d ON d.id = o.domain AND o.id = s.mailbox";

    /// <summary>Selects the rows of <see cref="GrantsThenOwners"/> that give rights to user $1.</summary>
    public const string CountsForReader =
        $"s.grantee IN {GranteesOfReader} AND s.mailbox <> $1 AND (s.kind <> 1 OR o.is_shared <> 0) "
        + $"AND o.tenant = {TenantOfReader} AND {IsNotStopped} AND (s.kind = 1 OR {OwnerShares})";

    /// <summary>False while the person who has set up row "s" in the mailbox "o" is contained.</summary>
    public const string IsNotStopped = "(s.set_by = 0 OR "
        + "coalesce((SELECT p.contained FROM account p WHERE p.id = s.set_by AND p.tenant = o.tenant), 0) = 0)";

    public const string OwnerAddress = "o.local_part || '@' || d.name";

    /// <summary>The bits of the owner's AccountState. A test compares the states with MailboxRules.</summary>
    public const string OwnerState =
        $"coalesce((SELECT {SwitchSql.OfAccount} | {SwitchSql.JmapWithImap} FROM account a "
        + "JOIN tenant t ON t.id = abs(a.tenant) WHERE a.id = o.id), o.switches_off | o.host_switches_off) "
        + "+ CASE WHEN o.contained <> 0 THEN 65536 ELSE 0 END + CASE WHEN o.suspended THEN 131072 ELSE 0 END "
        + "+ CASE WHEN EXISTS (SELECT 1 FROM user_move v WHERE v.mailbox = o.id AND v.state IN (1, 2, 4)) "
        + $"THEN 262144 ELSE 0 END + 524288 * coalesce(({HostLockSql.UserIs}o.id), 0)";

    /// <summary>The identifier of the grantee of "s". It is NULL unless the grantee is in the tenant of "o".</summary>
    public const string Identifier =
        "CASE WHEN s.grantee > 0 THEN (SELECT u.local_part || '@' || e.name FROM account u "
        + "JOIN domain e ON e.id = u.domain WHERE u.id = s.grantee AND u.tenant = o.tenant) "
        + "WHEN s.grantee = -2 * o.tenant - 1 THEN 'anyone' WHEN s.grantee % 2 = 0 THEN (SELECT '$' || g.name "
        + "FROM user_group g WHERE g.id = -s.grantee / 2 AND g.tenant = o.tenant) END";

    /// <summary>128 is UserSwitches.Sharing.</summary>
    private const string OwnerShares = $"({SwitchSql.OfOwner} & 128) = 0";

    private const string TenantOfReader = "(SELECT r.tenant FROM account r WHERE r.id = $1)";
}
