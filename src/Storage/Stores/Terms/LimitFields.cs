using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>Declares the limits of the tenant t, the domain d and the account a.</summary>
internal static class LimitFields
{
    public static Func<ISqlRow, LimitLevels> OfTenant(SqlFields fields)
    {
        var name = fields.Text("t.name");
        var tenant = Limits(fields, "t");
        var tenantPlan = fields.NumberOrNull(PlanSql.TenantQuota);
        return row => new(name(row), tenant(row), MailboxLimits.Inherited, MailboxLimits.Inherited, null)
        {
            TenantPlan = tenantPlan(row),
        };
    }

    public static Func<ISqlRow, LimitLevels> OfDomain(SqlFields fields)
    {
        var name = fields.Text("d.name");
        var tenant = Limits(fields, "t");
        var domain = Limits(fields, "d");
        var ownDomain = OwnLimits(fields, "d");
        var tenantPlan = fields.NumberOrNull(PlanSql.TenantQuota);
        return row => new(name(row), tenant(row), domain(row), MailboxLimits.Inherited, null)
        {
            OwnDomain = ownDomain(row),
            TenantPlan = tenantPlan(row),
        };
    }

    public static Func<ISqlRow, LimitLevels> OfAccount(SqlFields fields)
    {
        var name = fields.Text("a.local_part || '@' || d.name");
        var tenant = Limits(fields, "t");
        var domain = Limits(fields, "d");
        var mailbox = Limits(fields, "a");
        var id = fields.Number("a.id");
        var tenantId = fields.Number("t.id");
        var total = fields.NumberOrNull(PlanSql.TotalOctets);
        var move = fields.NumberOrNull("(SELECT m.state FROM user_move m WHERE m.mailbox = a.id)");
        var ownDomain = OwnLimits(fields, "d");
        var ownMailbox = OwnLimits(fields, "a");
        var language = fields.TextOrNull("coalesce(a.language, a.browser_language, t.language)");
        var tenantPlan = fields.NumberOrNull(PlanSql.TenantQuota);
        var userPlan = fields.NumberOrNull(PlanSql.UserQuota);
        return row => new(
            name(row), tenant(row), domain(row), mailbox(row), new MailboxId(id(row)),
            total(row) is { } octets ? new TenantTotal(new TenantId(tenantId(row)), octets) : null)
        {
            Move = (MoveState)(move(row) ?? 0),
            OwnDomain = ownDomain(row),
            OwnMailbox = ownMailbox(row),
            Language = language(row),
            TenantPlan = tenantPlan(row),
            UserPlan = userPlan(row),
        };
    }

    public static Func<ISqlRow, MailboxLimits> Limits(SqlFields fields, string table)
    {
        var storage = fields.NumberOrNull($"{table}.storage_octets");
        var warning = fields.NumberOrNull($"{table}.warning_percent");
        var retention = fields.NumberOrNull($"{table}.retention_days");
        return row => SharedValues.Of(new MailboxLimits(storage(row), (int?)warning(row), (int?)retention(row)));
    }

    public static Func<ISqlRow, MailboxLimits> OwnLimits(SqlFields fields, string table)
    {
        var storage = fields.NumberOrNull($"{table}.own_storage_octets");
        var retention = fields.NumberOrNull($"{table}.own_retention_days");
        return row => SharedValues.Of(new MailboxLimits(storage(row), null, (int?)retention(row)));
    }
}
