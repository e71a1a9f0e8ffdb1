using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Accounts.References;
using MailCluster.Storage.Stores.Migration.Settings;
using MailCluster.Storage.Stores.Sharing;
using static MailCluster.Storage.Declarations.DeclaredColumn;
using static MailCluster.Storage.Declarations.DeclaredTable;

namespace MailCluster.Storage.Declarations;

/// <summary>Declares groups, shared mailboxes and the rights that users have in the mailboxes of others.</summary>
internal static class SharingFeatures
{
    /// <summary>An export names a grantee by its folded identifier. It is NULL if the grant does not count.</summary>
    private const string GranteeName =
        "(SELECT CASE WHEN share.grantee > 0 THEN (SELECT u.folded || '@' || e.folded FROM account u "
        + "JOIN domain e ON e.id = u.domain WHERE u.id = share.grantee AND u.tenant = o.tenant) "
        + $"WHEN share.grantee = {ShareSql.AnyoneOfOwner} THEN 'anyone' "
        + "WHEN share.grantee % 2 = 0 THEN (SELECT '$' || "
        + "g.folded FROM user_group g WHERE g.id = -share.grantee / 2 AND g.tenant = o.tenant) END "
        + "FROM account o WHERE o.id = share.mailbox)";

    private const string GranteeId =
        $"SELECT {ShareSql.AnyoneOfOwner} FROM account o WHERE o.id = $1 AND $2 = 'anyone' "
        + $"UNION ALL SELECT {ShareSql.GranteeOfGroup} FROM account o JOIN user_group g ON g.tenant = o.tenant "
        + "WHERE o.id = $1 AND g.folded = substr($2, 2) AND substr($2, 1, 1) = '$' "
        + "UNION ALL SELECT u.id FROM account o CROSS JOIN domain e CROSS JOIN account u WHERE o.id = $1 "
        + "AND e.tenant = o.tenant AND u.domain = e.id AND u.folded = replace($2, '@' || e.folded, '') "
        + "AND u.folded || '@' || e.folded = $2 AND u.tenant = o.tenant AND u.id <> o.id";

    private const string Revoked = "the right may have been taken away since the backup, so give it again";

    public static readonly Feature[] All =
    [
        new(
            "groups",
            OfTenant("user_group").Copied(
                static row => row.ContainsKey("directory_key") ? Authority.Trusted : Authority.Tenant,
                Generated("id", GroupSql.NewId), Text("folded").Key(), Text("name"),
                Number("writers", 0, (long)GroupWriters.Members).Or(0), Text("directory_key", 4096).OrNull(),
                Text("external_id").OrNull(), PermanentId()) with
            {
                RowsMax = GroupStore.PerTenantMax,
                Import = ImportScope.Group,
                NamesTenant = static _ => true,
                GroupOf = static row => row["folded"],
            }),

        // The table precedes "alias", which decides whether a restored domain's address is still free.
        new(
            "group addresses",
            OfDomain("group_address", "folded").Copied(
                Authority.Tenant, Text("folded").Key(), Text("local_part"),
                Group("group_address", "domain"), Flag("has_targets").Or(0)) with
            {
                IsAddress = true,
                RowsMax = 10 * GroupStore.PerTenantMax,
                NamesTenant = static _ => true,
                Import = ImportScope.Right,
                GroupOf = static row => row["user_group"],
                FindConflict = FindTakenAddressAsync,
                AfterCopy = "INSERT INTO alias (domain, folded, local_part) SELECT domain, folded, local_part "
                    + "FROM group_address WHERE domain = $1 AND has_targets = 0 ON CONFLICT DO NOTHING",
                AfterRemoval = "DELETE FROM alias WHERE domain = $1 "
                    + "AND NOT EXISTS (SELECT 1 FROM alias_target t WHERE t.domain = $1 AND t.folded = alias.folded) "
                    + "AND NOT EXISTS (SELECT 1 FROM group_address g WHERE g.domain = $1 AND g.folded = alias.folded)",
            })
        {
            References = [SharingReferences.Addresses],
            OfGroups = GroupUse.OwnTargets,
        },
        new(
            "group memberships",
            Right(OfUser("group_member", "user_group", owner: "account")
                .Copied(Authority.Tenant, Group("group_member", "account"))) with
            {
                Where = "account = $1 AND EXISTS (SELECT 1 FROM user_group g JOIN account u ON u.tenant = g.tenant "
                    + "WHERE g.id = group_member.user_group AND u.id = $1)",
                RowsMax = GroupStore.PerTenantMax,
                NamesTenant = static _ => true,
                GroupOf = static row => row["user_group"],
            })
        {
            Conversion = Conversions.Memberships,
            References = [SharingReferences.Memberships, SharingReferences.LastMembers],
            OfGroups = GroupUse.Members,
        },
        new(
            "shared mailbox",
            OwnRow(
                OwnerKind.User, Authority.Tenant, Flag("is_shared").Or(0), Flag("copies_sent").Or(0),
                Flag("was_personal").Or(0)) with { Import = ImportScope.MailboxKind })
        {
            Conversion = Conversion.Unaffected("the conversion itself sets it"),
        },
        new(
            "master login",
            Right(OwnRow(OwnerKind.User, Authority.Trusted, Flag("is_master").Or(0)))
                with { CoversTenant = static _ => true })
        {
            Conversion = Conversions.Master,
            References = [SharingReferences.Masters],
        },
        new(
            "shares",
            Right(OfUser("share", "kind").Copied(
                Authority.Tenant, Link("grantee", GranteeName, GranteeId),
                Number("kind", (long)ShareKind.Mailbox, (long)ShareKind.AddressBook).Key(), Text("name", 4000).Key(),
                Number("rights", 1, (long)(AccessRights.Owner | AccessRights.SendAs)), Person())) with
            {
                Where = $"mailbox = $1 AND {GranteeName} IS NOT NULL",
                RowsMax = ShareStore.GrantsPerOwnerMax,
                NamesTenant = static row => !row["grantee"].Contains('@'),
                GroupOf = static row => row["grantee"] is ['$', .. var group] ? group : null,
                CoversTenant = static row => row["grantee"] == "anyone",
                NamesUsers = true,
            },
            OfUser("share", "mailbox", owner: "grantee").Transient("the grants are copied with their owners"))
        {
            Conversion = Conversions.Shares,
            References = [SharingReferences.Shares],
            OfGroups = GroupUse.Shares,
        },
        new(
            "unsubscribed shared folders",
            OfUser("unsubscribed_share", "mailbox", owner: "account").LeftOut("their readers are subscribed again"),
            OfUser("unsubscribed_share", "folder").Transient("the rows belong to the readers"))
        {
            Conversion = Conversions.OfMailbox,
        },
    ];

    private static DeclaredTable Right(DeclaredTable table) =>
        table with { NotRestoredBecause = Revoked, IsRestoredWithTenant = true, Import = ImportScope.Right };

    /// <param name="owners">The table of the row's owner, whose tenant must have the group.</param>
    private static DeclaredColumn Group(string table, string owners) => Link(
        "user_group", $"(SELECT g.folded FROM user_group g WHERE g.id = {table}.user_group)",
        $"SELECT g.id FROM {owners} o JOIN user_group g ON g.tenant = o.tenant WHERE o.id = $1 AND g.folded = $2");

    /// <summary>An alias with targets of its own is copied like any other, so it may be there already.</summary>
    private static async ValueTask<string?> FindTakenAddressAsync(
        ISqlSession session, SettingsOwner domain, SavedRow row) =>
        await session.NumberAsync(
            "SELECT domain FROM account WHERE domain = $1 AND folded = $2 "
            + "UNION ALL SELECT domain FROM alias WHERE domain = $1 AND folded = $2 AND $3 = '0'",
            domain.Id, row["folded"], row.GetValueOrDefault("has_targets", "0")).ConfigureAwait(false) is null
            ? null : "a user or an alias has the address";
}
