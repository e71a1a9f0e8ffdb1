using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>
/// The rules for a mailbox that becomes shared, or a user's. The ways to log in end. Other things that give mail or
/// rights to somebody stay and are named, because only the administrator knows whether they served the person.
/// </summary>
internal static class Conversions
{
    public static readonly Conversion Content = Conversion.Unaffected("it is the content that a conversion hands over");

    public static readonly Conversion OfMailbox = Conversion.Unaffected("it gives nobody mail or access");

    public static readonly Conversion History = Conversion.Unaffected("it records what has happened");

    /// <summary>A sync keeps app passwords and second factors, because the directory can undo its change.</summary>
    public static readonly Conversion Passwords = new(
        new(
            new("password", "Passwords and app passwords", Deleted), Address,
            "o.salt IS NOT NULL OR o.foreign_hash IS NOT NULL")
        {
            Applies = static change => !change.IsBySync,
            Ends =
            [
                Set("salt = NULL, iterations = NULL, stored_key = NULL, server_key = NULL, foreign_hash = NULL, "
                    + "app_passwords = NULL, must_change_password = 0"),
            ],
        },
        new(new("password", "App passwords", ForUser), Address, "o.app_passwords IS NOT NULL")
        {
            Applies = static change => change.IsBySync,
        });

    public static readonly Conversion SecondFactors = new(
        new(new("second-factor", "Second factors", Deleted), Address, "o.has_second_factor <> 0")
        {
            Applies = static change => !change.IsBySync,
            Ends = [Set("has_second_factor = 0"), "DELETE FROM second_factor WHERE owner = ANY ($1)"],
        },
        new(new("second-factor", "Second factors", ForUser), Address, "o.has_second_factor <> 0")
        {
            Applies = static change => change.IsBySync,
        });

    public static readonly Conversion Sessions = Deletes("session", "Console sessions", "web_session", "login");

    public static readonly Conversion Invitations = Deletes("invitation", "Open invitations", "invitation", "owner");

    public static readonly Conversion Recovery = Deletes("recovery", "Recovery addresses", "recovery_address", "owner");

    public static readonly Conversion OldMail =
        Deletes("old-mail", "Imports of old mail", "old_mail_import", "mailbox");

    public static readonly Conversion Master = new(
        new ConversionRule(new("master", "Master users", "They lose the permission."), Address, "o.is_master <> 0")
        {
            Ends = [Set("is_master = 0")],
        });

    public static readonly Conversion Shares = new(
        new(
            new("member", "Members", "They lose their access."), ShareSql.Identifier,
            $"{Given}s.kind = {ShareSql.Membership}", "share s")
        {
            Ends = [$"DELETE FROM share WHERE mailbox = ANY ($1) AND kind = {ShareSql.Membership}"],
        },
        new(
            new("share", "Shares", "They stay, and include what arrives from now on."),
            $"s.name || ' with ' || {ShareSql.Identifier}", $"{Given}s.kind <> {ShareSql.Membership}", "share s"),
        new(
            new("received-share", "Rights in other mailboxes", ForUser), "u.local_part || '@' || e.name",
            "s.grantee = o.id AND u.id = s.mailbox AND u.tenant + 0 = o.tenant AND e.id = u.domain", "share s",
            "account u", "domain e"));

    public static readonly Conversion Memberships = Stays(
        new("group", "Group memberships", "They stay, so the mailbox gets the groups' mail and can send as them."),
        "g.name || coalesce((SELECT ' <' || min(a.folded || '@' || e.name) || '>' FROM group_address a "
        + "JOIN domain e ON e.id = a.domain WHERE a.user_group = g.id), '')",
        "m.account = o.id AND g.id = m.user_group AND g.tenant + 0 = o.tenant", "group_member m", "user_group g");

    public static readonly Conversion Forwarding = Stays(
        new("forwarding", "Forwarding targets", "They still get the mailbox's mail."), "t.target",
        $"t.domain = o.domain AND t.folded = o.folded AND lower(t.target) <> lower({Address})", "alias_target t");

    public static readonly Conversion Filters = Stays(
        new("script", "Active Sieve filter scripts", "They still run. Check them for a redirect."), "x.name",
        "x.mailbox = o.id AND x.is_active = 1", "sieve_script x");

    /// <summary>The default calendar has no row until it is changed.</summary>
    public static readonly Conversion Published = Stays(
        new("published", "Published calendars", "Whoever has their URLs also sees new events."),
        "coalesce((SELECT c.name FROM collection c WHERE c.mailbox = o.id AND c.id = x.collection), 'default')",
        "x.mailbox = o.id", "published_calendar x");

    public static readonly Conversion Reply = Stays(
        new("reply", "Automatic reply", "It keeps its text and its dates."), Address,
        "x.mailbox = o.id AND x.ends <> 0", "auto_reply x");

    public static readonly Conversion Identities = Stays(
        new("identity", "JMAP identities", "They stay. Check them for a Bcc or Reply-To address."), Address,
        "x.mailbox = o.id", "jmap_identity x");

    public static readonly Conversion Grants = Stays(
        new("grant", "Send-as grants of the mailbox", Stay), "x.address", "x.account = o.id", "send_as x");

    public static readonly Conversion Senders = Stays(
        new("sender", "Sender list entries", Stay), "x.pattern", "x.mailbox = o.id", "user_sender x");

    public static readonly Conversion Sending = Stays(
        new("sending", "Sending settings", Stay), "x.name", "x.account = o.id", "account_sending x");

    public static readonly Conversion Switches = Stays(
        new("switch", "Switches", "They apply to whoever uses the mailbox."), Address,
        "(o.switches_off | o.switches_on | o.host_switches_off | o.host_switches_on) <> 0");

    public static readonly Conversion Suspension = Stays(
        new("suspension", "Suspension", "Nobody can open the mailbox until you resume it."), Address,
        "o.suspended AND o.directory_suspended = 0");

    public static readonly Conversion Containment = Stays(
        new("containment", "Containment", "It lasts until you release the account."), Address, "o.contained <> 0");

    public static readonly Conversion ProviderLink = Stays(
        new("sso", "Single sign-on links", ForUser), Address, "o.provider_subject IS NOT NULL");

    public static readonly Conversion Scim = Stays(
        new("scim", "SCIM users", "The provider can still suspend or remove the account."), Address,
        "o.external_id IS NOT NULL");

    public static readonly Conversion Administrators = new(
        new(
            new(UserReferences.AdministratorKind, "Administrators", UserReferences.AreLocked), "a.name", SamePerson,
            "administrator a")
        {
            Applies = static change => change.ToShared,
            Warns = true,
            Ends =
            [
                IdentitySql.TieToAccounts,
                "DELETE FROM invitation WHERE (tenant, maker) IN (SELECT a.tenant, a.name FROM account o "
                    + $"CROSS JOIN administrator a WHERE o.id = ANY ($1) AND {SamePerson})",
            ],
        },
        new(
            new(UserReferences.AdministratorKind, "Administrators", "They can log in whenever this user can."),
            "a.name", SamePerson, "administrator a")
        {
            Applies = static change => !change.ToShared,
        });

    private const string SamePerson = $"a.tenant = o.tenant AND o.id = {IdentitySql.UserOfAdministrator}";
    private const string Address = ShareSql.OwnerAddress;
    private const string Given = $"s.mailbox = o.id AND {ShareSql.Identifier} IS NOT NULL AND ";
    private const string Deleted = "They are deleted.";
    private const string Stay = "They stay.";
    private const string ForUser = "They stay, and work whenever the account is a user.";

    private static string Set(string values) => $"UPDATE account SET {values} WHERE id = ANY ($1)";

    private static Conversion Stays(ReferenceKind kind, string name, string condition, params string[] tables) =>
        new(new ConversionRule(kind, name, condition, tables));

    private static Conversion Deletes(string kind, string title, string table, string owner) => new(
        new ConversionRule(new(kind, title, Deleted), Address, $"x.{owner} = o.id", $"{table} x")
        {
            Ends = [$"DELETE FROM {table} WHERE {owner} = ANY ($1)"],
        });
}
