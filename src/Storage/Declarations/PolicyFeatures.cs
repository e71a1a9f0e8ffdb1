using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Sending;
using MailCluster.Storage.Stores.Accounts.References;
using MailCluster.Storage.Stores.Filters;
using MailCluster.Storage.Stores.Mailboxes.Jmap;
using MailCluster.Storage.Stores.Outbound;
using static MailCluster.Storage.Declarations.DeclaredColumn;
using static MailCluster.Storage.Declarations.DeclaredTable;

namespace MailCluster.Storage.Declarations;

/// <summary>Declares the rules for incoming and outgoing mail.</summary>
internal static class PolicyFeatures
{
    private const string Scripts = "sieve/";
    private const string ScriptColumns = "name is_active modified content set_by activated_by jmap_id";
    private const string Expires = "the entries expire";
    private const string LearnedAgain = "the filters learn it again";

    public static readonly Feature[] All =
    [
        new(
            "automatic reply",
            OfUser("auto_replied", "sender").Transient(Expires),
            OfUser("auto_reply", "mailbox").Copied(
                Authority.Tenant, Text("subject"), Text("text", 65_536), Time("starts"), Time("ends"),
                Time("paused_ends").OrNull(), Text("time_zone").OrNull(), Person(), Text("html", 65_536).OrNull(),
                Text("as_given", 131_072).OrNull()))
        {
            Conversion = Conversions.Reply,
            References = [UserReferences.Replies],
        },
        new(
            "JMAP identities",
            OfUser("jmap_identity", "name").Copied(
                Authority.Tenant, Text("name").Key(), Text("address"), Text("settings", IdentityStore.SettingsMax))
                with { RowsMax = IdentityStore.RowsMax })
        {
            Conversion = Conversions.Identities,
            References = [UserReferences.Identities],
        },
        new(
            "JMAP submissions and states",
            OfUser("jmap_submission", "id").Transient(Expires),
            OfUser("jmap_journal", "type").Transient("clients synchronize again")),
        new("sender list", Senders(OfUser("user_sender", "pattern")), Senders(OfTenant("tenant_sender")))
        {
            Conversion = Conversions.Senders,
            References = [ListReferences.UserSenders, ListReferences.TenantSenders],
        },
        new(
            "filters",
            OfUser("sieve_script", "name").InFiles(Scripts, ScriptColumns),
            OfTenant("sieve_script").InFiles(Scripts, ScriptColumns),
            OfUser("sieve_mark", "hash").Transient(Expires))
        {
            Conversion = Conversions.Filters,
            References = [ScriptReferences.Scripts],
        },
        new(
            "expiry of Trash and Junk",
            OfTenant("tenant_expiry").Copied(
                Authority.Tenant, Number("trash_days", 1, FolderExpiryDays.Max).OrNull(),
                Number("junk_days", 1, FolderExpiryDays.Max).OrNull())),
        new(
            "archive copy",
            OfTenant("tenant_archive").Copied(
                Authority.Tenant,
                [
                    Text("address") with { IsAddress = true }, Flag("is_remote"),
                    .. NotCopied("told", "it only prevents a second notice"),
                ]))
        {
            References = [ArchiveReferences.Address],
        },
        new("subjects in the trace", OfTenant("tenant_trace").Copied(Authority.Tenant)),
        new(
            "quarantine",
            OfUser("quarantine_digest", "mailbox").Transient("it only prevents a second digest"),
            OfTenant("tenant_quarantine").Copied(
                Authority.Tenant, Number("keep_for", 1, 90 * TimeSpan.MillisecondsPerDay), Flag("for_users").Or(0),
                Flag("has_digest").Or(0))),
        new(
            "reports and complaints",
            OfDomain("report_row", "report").Transient(Expires),
            OfDomain("received_report", "id").Transient(Expires),
            OfUser("complaint", "body", owner: "account").Transient(Expires),
            OfUser("further_complaint", "body", owner: "account").Transient(Expires)),
        new(
            "hold for complaints",
            OfUser("complaint_hold", "account", owner: "account")
                .Copied(Authority.Host, Number("is_held", 1, 1), Time("changed")) with
            {
                Where = "account = $1 AND is_held = 1",
                FindConflict = static async (session, owner, _) => await session.NumberAsync(
                    "SELECT changed FROM complaint_hold WHERE account = $1 AND is_held = 0", owner.Id)
                    .ConfigureAwait(false) is null ? null : "this host has released the user",
            })
        {
            Conversion = Conversions.OfMailbox,
        },
        new(
            "webhooks",
            new DeclaredTable("webhook", OwnerKind.Tenant, "tenant", "id")
                .LeftOut("a copy of the tenant must not send events; add them again") with { IsNamedByMove = true },
            new DeclaredTable("webhook_event", OwnerKind.Tenant, "tenant", "id").Transient(Expires)),
        new(
            "junk learning",
            OfUser("junk_lesson", "body").Transient(LearnedAgain),
            OfUser("correspondent", "hash").Transient(LearnedAgain),
            OfUser("sent_message", "message").Transient(Expires),
            OfUser("sender_verdict", "sender").Transient(LearnedAgain),
            OfUser("mailbox_protocol", "protocol").Transient(LearnedAgain),
            new DeclaredTable("junk_filing", OwnerKind.Tenant, "tenant", "week").Transient(Expires),
            OfTenant("tenant_junk_opt_out").Copied(Authority.Tenant)),
        new(
            "sending settings",
            OfUser("sent_recipients", "hour", owner: "account").Transient(Expires),
            Sending(OfUser("account_sending", "name", owner: "account")),
            Sending(OfTenant("tenant_sending")))
        {
            Conversion = Conversions.Sending,
            References = [DomainReferences.HostSettings],
        },

        // Any other grant has an effect only while its domain belongs to the user's tenant.
        new(
            "send-as grants",
            OfUser("send_as", "address", owner: "account").Copied(
                static row => row["is_external"] == "0" ? Authority.Tenant : Authority.Trusted,
                Text("address").Key() with { IsAddress = true }, Flag("is_external"))
                with { RowsMax = SendingStore.GrantsPerUserMax, Import = ImportScope.Right })
        {
            Conversion = Conversions.Grants,
            References = [ListReferences.Grants],
        },
    ];

    /// <summary>Pools belong to the host, so another server may lack the one that a setting names.</summary>
    public static async ValueTask<string?> FindMissingPoolAsync(ISqlSession session, SavedRow row) =>
        SendingSetting.All.Any(setting => setting.Kind == SettingKind.Pool && setting.Name == row["name"])
        && row["value"] != SendingSetting.None
        && !await SourcePoolStore.ExistsAsync(session, row["value"]).ConfigureAwait(false)
            ? $"this server has no pool {row["value"]}"
            : null;

    private static DeclaredTable Senders(DeclaredTable table) =>
        (table with { RowsMax = SenderListStore.EntriesMax, Restricts = static row => row["allows"] == "0" }).Copied(
            Authority.Tenant, Text("pattern").Key() with { IsAddress = true }, Flag("allows"), Time("added"));

    /// <summary>A tenant sets the switches, and limits of its own that count only below those of the host.</summary>
    private static DeclaredTable Sending(DeclaredTable table) => table.Copied(
        static row => SendingSetting.All.Any(setting =>
            (setting.Kind == SettingKind.Limit && row["name"] == setting.TenantsName)
            || (setting.Kind == SettingKind.Switch && row["name"] == setting.Name))
            ? Authority.Tenant
            : Authority.Trusted,
        Text("name").Key(), Text("value")) with { FindObstacle = FindMissingPoolAsync };
}
