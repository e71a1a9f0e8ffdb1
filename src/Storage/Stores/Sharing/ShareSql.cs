using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Sharing;

/// <summary>SQL fragments that decide which grants count. Every query of rights is built from them.</summary>
/// <remarks>
/// The column "grantee" holds one of three kinds of id (see <c>Grantee</c>). A user is stored as the account's id, a
/// group as -2 × its id, and all users of a tenant as -2 × the tenant's id - 1.
/// </remarks>
internal static class ShareSql
{
    /// <summary>The value of ShareKind.Mailbox. Such a grant makes its grantee a member of a shared mailbox.</summary>
    public const string Membership = "1";

    /// <summary>The value of ShareKind.Folder. The only lower kind is <see cref="Membership"/>.</summary>
    public const string FolderShare = "2";

    /// <summary>The grantee for all users of the tenant of the owner "o".</summary>
    public const string AnyoneOfOwner = "-2 * o.tenant - 1";

    /// <summary>The grantee for the group "g".</summary>
    public const string GranteeOfGroup = "-2 * g.id";

    /// <summary>
    /// The grantees that include user $1: the user, the user's tenant and the user's groups in that tenant. With a join
    /// to the groups, PostgreSQL would visit every group of the tenant.
    /// </summary>
    public const string GranteesOfReader = $"""
        (SELECT u.id FROM account u WHERE u.id = $1
        UNION ALL SELECT {AnyoneOfUser} FROM account u WHERE u.id = $1
        UNION ALL SELECT {GroupOfMember} FROM group_member m WHERE m.account = $1
            AND (SELECT g.tenant FROM user_group g WHERE g.id = m.user_group) = {TenantOfReader})
        """;

    /// <summary>The grants "s" with their owner "o" and its domain "d". A removed owner has no domain.</summary>
    public const string WithOwner =
        "share s JOIN account o ON o.id = s.mailbox JOIN domain d ON d.id = o.domain";

    /// <summary>Like <see cref="WithOwner"/>. Without CROSS JOIN, SQLite visits every user of the tenant.</summary>
    public const string GrantsThenOwners =
        "share s CROSS JOIN account o JOIN domain d ON d.id = o.domain AND o.id = s.mailbox";

    /// <summary>
    /// Selects the rows of <see cref="GrantsThenOwners"/> that give rights to user $1. A membership counts while the
    /// owner is a shared mailbox. Any other grant counts while its owner may share.
    /// </summary>
    public const string CountsForReader = $"""
        s.grantee IN {GranteesOfReader}
        AND s.mailbox <> $1
        AND (s.kind <> {Membership} OR o.is_shared <> 0)
        AND o.tenant = {TenantOfReader}
        AND {IsNotStopped}
        AND (s.kind = {Membership} OR {OwnerShares})
        """;

    /// <summary>False while the person who has set up row "s" in the mailbox "o" is contained.</summary>
    public const string IsNotStopped = """
        (s.set_by = 0
        OR coalesce((SELECT p.contained FROM account p WHERE p.id = s.set_by AND p.tenant = o.tenant), 0) = 0)
        """;

    public const string OwnerAddress = "o.local_part || '@' || d.name";

    /// <summary>The bits of the AccountState of the owner "o".</summary>
    public const string OwnerState = $"""
        {OwnerSwitchesOff}
        + CASE WHEN o.contained <> 0 THEN {StateBits.Contained} ELSE 0 END
        + CASE WHEN o.suspended THEN {StateBits.Suspended} ELSE 0 END
        + CASE WHEN {OwnerIsClosed} THEN {StateBits.Closed} ELSE 0 END
        + CASE WHEN ({HostLockSql.UserIs}o.id) IS NOT NULL THEN {StateBits.Locked} ELSE 0 END
        """;

    /// <summary>The identifier of the grantee of "s". It is NULL unless the grantee is in the tenant of "o".</summary>
    public const string Identifier = $"""
        CASE WHEN s.grantee > 0 THEN (SELECT u.local_part || '@' || e.name FROM account u
            JOIN domain e ON e.id = u.domain WHERE u.id = s.grantee AND u.tenant = o.tenant)
        WHEN s.grantee = {AnyoneOfOwner} THEN 'anyone'
        WHEN s.grantee % 2 = 0 THEN (SELECT '$' || g.name FROM user_group g
            WHERE g.id = -s.grantee / 2 AND g.tenant = o.tenant)
        END
        """;

    private const string OwnerSwitchesOff = $"""
        coalesce((SELECT {SwitchSql.OfAccount} | {SwitchSql.JmapWithImap} FROM account a
            JOIN tenant t ON t.id = abs(a.tenant) WHERE a.id = o.id), o.switches_off | o.host_switches_off)
        """;

    /// <summary>A test compares these states with MailboxRules.</summary>
    private const string ClosedStates = $"{MoveStateValues.Moving}, {MoveStateValues.Held}, {MoveStateValues.Away}";

    private const string OwnerIsClosed =
        $"EXISTS (SELECT 1 FROM user_move v WHERE v.mailbox = o.id AND v.state IN ({ClosedStates}))";

    /// <summary>The grantee for all users of the tenant of "u".</summary>
    private const string AnyoneOfUser = "-2 * u.tenant - 1";

    /// <summary>The grantee for the group of the membership "m".</summary>
    private const string GroupOfMember = "-2 * m.user_group";

    private const string OwnerShares = $"({SwitchSql.OfOwner} & {SwitchBits.Sharing}) = 0";

    private const string TenantOfReader = "(SELECT r.tenant FROM account r WHERE r.id = $1)";
}
