using MailCluster.Actors.Profiles;
using MailCluster.Actors.Sending;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Outbound;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>Declares the fields of the profiles. Each must be found through an index, whatever its size.</summary>
internal sealed class ProfileStore(ISqlReader engine) : IProfileStore
{
    public static SqlQuery<AccountProfile> OfAccount { get; } = SqlQuery.Select(
        "FROM account a JOIN domain d ON d.id = a.domain JOIN tenant t ON t.id = a.tenant WHERE a.id = $1",
        DeclareAccount);

    public static SqlQuery<TenantProfile> OfTenant { get; } = SqlQuery.Select(
        "FROM (SELECT CAST($1 AS bigint) AS id) o LEFT JOIN tenant_archive r ON r.tenant = o.id", DeclareTenant);

    /// <summary>Joins the rows of a query of names and values into <see cref="SettingLines"/>.</summary>
    public static string Lines(string rows) => $"(SELECT string_agg(v.name || '=' || v.value, '\n') FROM ({rows}) v)";

    public ValueTask<AccountProfile?> FindProfileAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(session => session.FindAsync(OfAccount, mailbox.Value), cancellationToken);

    public async ValueTask<TenantProfile> ReadProfileAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        var rows = await engine.ReadByIndexAsync(
            session => session.ListAsync(OfTenant, tenant.Value), cancellationToken).ConfigureAwait(false);
        return rows[0];
    }

    public async ValueTask<MoveState> ReadMoveAsync(MailboxId mailbox)
    {
        var state = await engine.ReadAsync(
            session => session.NumberAsync("SELECT state FROM user_move WHERE mailbox = $1", mailbox.Value),
            CancellationToken.None).ConfigureAwait(false);
        return (MoveState)(state ?? 0);
    }

    private static Func<ISqlRow, AccountProfile> DeclareAccount(SqlFields fields)
    {
        var limits = LimitFields.OfAccount(fields);
        var tenant = fields.Number("a.tenant");
        var plan = fields.TextOrNull("a.plan");
        var tenantPlan = fields.TextOrNull("t.plan");
        var sending = fields.TextOrNull(Lines(new SendingOwner(SendingLevel.User, 0L).Values("a.id").Sql));
        var replyEnds = fields.NumberOrNull("(SELECT ends FROM auto_reply WHERE mailbox = a.id)");
        var hasScript = fields.Flag(Exists("sieve_script WHERE mailbox = a.id AND is_active = 1"));
        var hasSenderList = fields.Flag(Exists("user_sender WHERE mailbox = a.id ORDER BY pattern"));
        var hasGrants = fields.Flag(Exists("send_as WHERE account = a.id ORDER BY address"));
        var isHeld = fields.Flag("(SELECT is_held FROM complaint_hold WHERE account = a.id)");
        return row =>
        {
            var levels = limits(row);
            var terms = new AccountTerms(new(tenant(row)), SharedValues.Of(levels with { Name = "", Id = null }))
            {
                Plan = SharedValues.Of(plan(row)),
                TenantPlan = SharedValues.Of(tenantPlan(row)),
                Sending = SharedValues.Of(sending(row)),
            };
            return new(levels.Name, SharedValues.Of(terms))
            {
                ReplyEnds = replyEnds(row) ?? 0,
                HasScript = hasScript(row),
                HasSenderList = hasSenderList(row),
                HasSendAsGrants = hasGrants(row),
                IsHeldForComplaints = isHeld(row),
            };
        };
    }

    private static Func<ISqlRow, TenantProfile> DeclareTenant(SqlFields fields)
    {
        var plan = fields.TextOrNull("(SELECT t.plan FROM tenant t WHERE t.id = o.id)");
        var sending = fields.TextOrNull(Lines(new SendingOwner(SendingLevel.Tenant, 0L).Values("o.id").Sql));
        var hasScript = fields.Flag(Exists("sieve_script WHERE mailbox = 0 AND tenant = o.id AND is_active = 1"));
        var hasSenderList = fields.Flag(Exists("tenant_sender WHERE tenant = o.id ORDER BY pattern"));
        var hasQuarantine = fields.Flag(Exists("tenant_quarantine WHERE tenant = o.id"));
        var recordsSubjects = fields.Flag(Exists("tenant_trace WHERE tenant = o.id"));
        var isLearningOff = fields.Flag(Exists("tenant_junk_opt_out WHERE tenant = o.id"));
        var archive = DeclareArchive(fields);
        return row => SharedValues.Of(new TenantProfile
        {
            Plan = plan(row),
            Sending = sending(row),
            HasScript = hasScript(row),
            HasSenderList = hasSenderList(row) || hasQuarantine(row),
            RecordsSubjects = recordsSubjects(row),
            IsLearningOff = isLearningOff(row),
            Archive = archive(row),
        });
    }

    private static Func<ISqlRow, ArchiveTarget?> DeclareArchive(SqlFields fields)
    {
        var tenant = fields.Number("o.id");
        var address = fields.TextOrNull("r.address");
        var isRemote = fields.Flag("r.is_remote");

        // Adding 0 keeps the planner from walking through all domains in the order of their ids.
        var domain = fields.TextOrNull(
            "(SELECT d.name FROM domain d WHERE d.tenant = r.tenant ORDER BY d.id + 0 LIMIT 1)");
        return row => address(row) is { } target
            ? new(new(tenant(row)), target, isRemote(row), DomainName.ToAscii(domain(row) ?? ""))
            : null;
    }

    private static string Exists(string rows) => $"(SELECT 1 FROM {rows} LIMIT 1)";
}
