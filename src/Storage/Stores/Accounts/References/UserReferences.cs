namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>The addresses in data that people or their programs own, which a change names but never rewrites.</summary>
internal static class UserReferences
{
    public static readonly AddressUse Replies = new(FindRepliesAsync);

    public static readonly AddressUse Identities = new(FindIdentitiesAsync);

    public static readonly AddressUse Meetings = new(FindMeetingsAsync);

    public static readonly AddressUse Administrators = new(FindAdministratorsAsync);

    public const string AdministratorKind = "administrator";

    public const string AreLocked = "They are locked with their user. Remove them, or use \"admin link\".";

    private static async ValueTask FindRepliesAsync(AddressScan scan, ReferenceReport report)
    {
        if (!scan.Change.IsMove && !scan.Change.KeepsAlias)
        {
            report.Add(
                new("reply", "Out-of-office replies", "Their text keeps the old name."),
                await scan.ListOfUsersAsync(
                    "auto_reply", "mailbox", "x.text", null,
                    row => row.Text(0) is [_, ..] holder && scan.IsMentioned(holder, row.Text(2))
                        ? scan.NameOf(holder, report) : null).ConfigureAwait(false));
        }
    }

    private static async ValueTask FindIdentitiesAsync(AddressScan scan, ReferenceReport report)
    {
        if (!scan.Change.IsMove && !scan.Change.KeepsAlias)
        {
            report.Add(
                new("identity", "JMAP identities", "Their text keeps the old name."),
                await scan.ListOfUsersAsync(
                    "jmap_identity", "mailbox", "x.address || ' ' || x.settings", null,
                    row => row.Text(0) is [_, ..] holder && scan.IsMentioned(holder, row.Text(2))
                        ? scan.NameOf(holder, report) : null).ConfigureAwait(false));
        }
    }

    /// <summary>
    /// An event has a schedule tag if its user is the organizer or an attendee (RFC 6638 §3.2.10). Other servers have
    /// copies with the same addresses, so rewriting ours would not help.
    /// </summary>
    private static async ValueTask FindMeetingsAsync(AddressScan scan, ReferenceReport report)
    {
        const string Users = "SELECT local_part FROM account a WHERE domain = $1 AND (SELECT i.mailbox "
            + "FROM collection_item i WHERE i.mailbox = a.id AND i.schedule_tag <> 0 LIMIT 1) IS NOT NULL";
        if (scan.Change.IsMove || scan.Change.KeepsAlias)
        {
            return;
        }

        var users = scan.Change.LocalParts is { } names
            ? await scan.TextsAsync(Users + " AND folded = ANY ($2)", scan.Domain, names.Keys.ToArray())
                .ConfigureAwait(false)
            : await scan.TextsAsync(Users, scan.Domain).ConfigureAwait(false);
        var effect = scan.Change.IsRename
            ? "The meetings keep the old address, so their updates and replies need an alias for it."
            : "The meetings are not cancelled, and stay in the calendars of the other attendees.";
        report.Add(
            new("meeting", "Calendars with meetings", effect),
            users.Select(user => scan.NameOf($"{user}@{scan.Change.Domain.Name}", report)));
    }

    private static async ValueTask FindAdministratorsAsync(AddressScan scan, ReferenceReport report)
    {
        var names = await scan.TextsAsync(
            "SELECT name FROM administrator WHERE tenant IN ($1, $2)", scan.Tenant, report.IsForHost ? 0L : scan.Tenant)
            .ConfigureAwait(false);
        var users = scan.Change.Kind != ChangeKind.Remove ? [] : await scan.Session.ListAsync(
            $"SELECT a.name, u.folded FROM administrator a {IdentitySql.JoinUser}"
            + "WHERE a.tenant = $1 AND coalesce(u.domain, 0) = $2",
            static row => (Name: row.Text(0), User: row.Text(1)), scan.Tenant, scan.Domain).ConfigureAwait(false);
        var locked = users.Where(one => scan.Change.LocalParts?.ContainsKey(one.User) != false)
            .Select(static one => one.Name).ToList();
        report.Add(new(AdministratorKind, "Administrators", AreLocked), locked);
        var effect = scan.Change.IsMove
            ? "They do not move, and the new tenant cannot use these login names until you remove them."
            : "They keep these login names and their access.";
        report.Add(new(AdministratorKind, "Administrators", effect), names.Where(scan.Affects).Except(locked));
    }
}
