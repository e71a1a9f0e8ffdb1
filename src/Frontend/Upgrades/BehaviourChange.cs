using MailCluster.Calendars;
using MailCluster.Calendars.Files;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Frontend.Upgrades;

/// <summary>A rule by which existing accounts behave differently after the upgrade.</summary>
/// <param name="Id">Scripts read it, so it must not change.</param>
/// <param name="Until">The last release with the old behaviour.</param>
internal sealed record BehaviourChange(
    string Id, Release Until, string Description, string Remedy,
    Func<AffectedAccounts, Task<IEnumerable<string>>> FindAsync)
{
    public static readonly BehaviourChange[] All =
    [
        new(
            "share-follows-switches", Release.V070,
            "Others lose access to the folders or calendars that these mailboxes share, because the mailbox has imap "
                + "or dav off, or is contained.",
            "Turn the switch on with \"mailcluster user switches\".",
            static accounts => accounts.ListClosedSharesAsync()),
        new(
            "send-as-follows-switches", Release.V070,
            "Others can no longer send as these mailboxes, because the mailbox has smtp or sending off, or is "
                + "contained.",
            "Turn the switch on with \"mailcluster user switches\".",
            static accounts => accounts.ListClosedSendersAsync()),
        new(
            "administrator-locked", Release.V070,
            "These administrators and their tokens are locked, because their own mailbox is suspended or contained.",
            "Resume the mailbox, or run \"mailcluster admin link NAME none\" after the upgrade.",
            static accounts => accounts.ListLockedAdministratorsAsync()),
        new(
            "team-events-shown", Release.V070,
            "Members who may write begin to see the private events of these shared mailboxes. The audit log does not "
                + "show that they were a person's.",
            "If one was, revert and convert it with \"mailcluster shared-mailbox\" now, and add its members again.",
            static accounts => accounts.ListWithPrivateEventsAsync(areConverted: false, IsPrivate)),
        new(
            "personal-events-hidden", Release.V080,
            "Members see only the times of the existing private events in these shared mailboxes, which were a "
                + "person's.",
            "If such an event belongs to the team, a member should make it public before the upgrade.",
            static accounts => accounts.ListWithPrivateEventsAsync(areConverted: true, IsPrivate))
        {
            After = Release.V070,
        },
        new(
            "mx-elsewhere", Release.V080,
            "The MX of these domains is elsewhere. Unlike new domains, they still get the mail of other tenants here, "
            + "unless their tenant is locked or terminated.",
            "Run \"mailcluster domain follow-mx\" after the upgrade.",
            static accounts => accounts.ListDomainsElsewhereAsync(areLocked: false)),
        new(
            "locked-domain-follows-mx", Release.V080,
            "Mail from other tenants and from the host begins to follow the MX of these domains, which is elsewhere, "
            + "because their tenant is locked or terminated.",
            "To keep that mail here, run \"mailcluster domain routing DOMAIN local\" with version 0.9.0 or later.",
            static accounts => accounts.ListDomainsElsewhereAsync(areLocked: true)),
        new(
            "locked-forwards-wait", Release.V080,
            "New mail that these locked tenants and users forward or redirect is sent on when their lock is lifted.",
            "Remove any forwarding that should not continue.",
            static accounts => accounts.ListLockedAsync()),
    ];

    /// <summary>The last release before the old behaviour began, or null if all earlier ones had it.</summary>
    public Release? After { get; init; }

    public bool AppliesTo(SchemaState schema) =>
        schema.Required <= Until.SchemaOf(schema.IsSqlite) && schema.Required > (After?.SchemaOf(schema.IsSqlite) ?? 0);

    private static bool IsPrivate(byte[] data) => PublishedView.IsPrivate(CalendarObject.Load(data).Root);
}
