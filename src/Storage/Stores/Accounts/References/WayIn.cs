using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>Something besides the password that lets a person use an account, or read its mail.</summary>
/// <param name="Kind">The API returns it, so it must not change.</param>
/// <param name="Query">
/// Selects a login id and a name. $1 is an array of login ids: those of accounts, and the negated ids of
/// administrators.
/// </param>
/// <param name="Ends">The statements that end it for the logins in $1.</param>
internal sealed record WayIn(string Kind, string Title, string Query, params string[] Ends)
{
    private const string OfAdministrators = "-a.id = ANY ($1)";

    private const string Tokens = "administrator a JOIN api_token k ON k.tenant = a.tenant "
        + $"AND coalesce(k.maker, k.created_by) = a.name AND a.created <= k.created WHERE {OfAdministrators}";

    private const string Invitations =
        $"administrator a JOIN invitation i ON i.tenant = a.tenant AND i.maker = a.name WHERE {OfAdministrators}";

    private const string OfOwnAlias = "(domain, folded) IN (SELECT domain, folded FROM account WHERE id = ANY ($1))";

    private const string Diverts = """(settings LIKE '%"bcc":[{%' OR settings LIKE '%"replyTo":[{%')""";

    /// <summary>The list for users. Sessions, invitations and links end with the password.</summary>
    public static readonly WayIn[] OfUser =
    [
        Recovery, SecondFactors,
        new(
            "app-password", "App passwords",
            "SELECT id, '' FROM account WHERE id = ANY ($1) AND app_passwords IS NOT NULL",
            "UPDATE account SET app_passwords = NULL WHERE id = ANY ($1)"),
        new(
            "sso", "Single sign-on link",
            "SELECT id, '' FROM account WHERE id = ANY ($1) AND provider_subject IS NOT NULL",
            "UPDATE account SET provider_subject = NULL WHERE id = ANY ($1) AND provider_subject IS NOT NULL"),
        new(
            "forwarding", "Forwarding",
            "SELECT o.id, t.target FROM account o JOIN domain d ON d.id = o.domain JOIN alias_target t "
            + "ON t.domain = o.domain AND t.folded = o.folded "
            + $"WHERE o.id = ANY ($1) AND lower(t.target) <> lower({ShareSql.OwnerAddress})",
            $"DELETE FROM alias_target WHERE {OfOwnAlias}", $"DELETE FROM alias WHERE {OfOwnAlias}"),
        new(
            "script", "Active filter, which can redirect mail",
            "SELECT mailbox, name FROM sieve_script WHERE mailbox = ANY ($1) AND is_active = 1",
            "UPDATE sieve_script SET is_active = 0 WHERE mailbox = ANY ($1) AND is_active = 1"),
        new(
            "share", "Shares",
            $"SELECT DISTINCT o.id, {ShareSql.Identifier} FROM account o JOIN share s ON s.mailbox = o.id "
            + $"WHERE o.id = ANY ($1) AND {ShareSql.Identifier} IS NOT NULL",
            "DELETE FROM share WHERE mailbox = ANY ($1)"),
        new(
            "published", "Published calendars",
            "SELECT DISTINCT mailbox, '' FROM published_calendar WHERE mailbox = ANY ($1)",
            "DELETE FROM published_calendar WHERE mailbox = ANY ($1)"),
        new(
            "identity", "JMAP identities with Bcc or Reply-To",
            $"SELECT mailbox, address FROM jmap_identity WHERE mailbox = ANY ($1) AND {Diverts}",
            $"DELETE FROM jmap_identity WHERE mailbox = ANY ($1) AND {Diverts}"),
        new(
            "old-mail", "Running import of old mail",
            "SELECT mailbox, server FROM old_mail_import WHERE mailbox = ANY ($1) AND due IS NOT NULL",
            OldMailStore.StopAll),
        new(
            "administrator", "Administrator login with a password of its own",
            "SELECT o.id, a.name FROM account o JOIN administrator a ON a.tenant = o.tenant "
            + $"WHERE o.id = ANY ($1) AND o.id = {IdentitySql.UserOfAdministrator}"),
    ];

    public static readonly WayIn[] OfAdministrator =
    [
        Recovery, SecondFactors,
        new(
            "sso", "Single sign-on link",
            $"SELECT -a.id, '' FROM administrator a WHERE {OfAdministrators} AND a.provider_subject IS NOT NULL",
            $"UPDATE administrator AS a SET provider_subject = NULL WHERE {OfAdministrators}"),
        new(
            "token", "API tokens", $"SELECT -a.id, k.name FROM {Tokens}",
            $"DELETE FROM api_token WHERE digest IN (SELECT k.digest FROM {Tokens})"),
        new(
            "invitation", "Invitation links made for others", $"SELECT DISTINCT -a.id, '' FROM {Invitations}",
            $"DELETE FROM invitation WHERE owner IN (SELECT i.owner FROM {Invitations})"),
    ];

    private static WayIn Recovery => new(
        "recovery", "Recovery address", "SELECT owner, address FROM recovery_address WHERE owner = ANY ($1)",
        "DELETE FROM recovery_address WHERE owner = ANY ($1)", "DELETE FROM account_link WHERE owner = ANY ($1)");

    private static WayIn SecondFactors => new(
        "second-factor", "Second factors and passkeys",
        "SELECT DISTINCT owner, name FROM second_factor WHERE owner = ANY ($1)",
        "DELETE FROM second_factor WHERE owner = ANY ($1)",
        "UPDATE account SET has_second_factor = 0 WHERE id = ANY ($1)");
}
