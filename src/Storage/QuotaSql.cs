using System.Diagnostics;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage;

/// <summary>Statements of limits and retention that both engines understand.</summary>
internal static class QuotaSql
{
    public const string ListRetention =
        "SELECT a.id, coalesce(a.retention_days, d.retention_days, t.retention_days, $1), f.oldest FROM account a "
        + "JOIN domain d ON d.id = a.domain JOIN tenant t ON t.id = a.tenant JOIN folder f ON f.mailbox = a.id AND "
        + "f.id = $2 WHERE a.id > $3 ORDER BY a.id LIMIT $4";

    public const string LastNumber = "SELECT last_number FROM folder WHERE mailbox = $1 AND id = $2";

    public const string ListDates =
        "SELECT number, internal_date FROM message WHERE mailbox = $1 AND folder = $2 ORDER BY number";

    public const string IsAnyRetained =
        "SELECT EXISTS (SELECT 1 FROM tenant WHERE retention_days > 0) OR EXISTS (SELECT 1 FROM domain WHERE "
        + "retention_days > 0) OR EXISTS (SELECT 1 FROM account WHERE retention_days > 0)";

    public const string ShortestRetention =
        "SELECT coalesce(min(days), 0) FROM ("
        + "SELECT min(retention_days) AS days FROM tenant WHERE retention_days > 0 UNION ALL "
        + "SELECT min(retention_days) FROM domain WHERE retention_days > 0 UNION ALL "
        + "SELECT min(retention_days) FROM account WHERE retention_days > 0) levels";

    private const string SetLimits = " SET storage_octets = $1, warning_percent = $2, retention_days = $3 WHERE ";

    private const string TenantColumns = "t.storage_octets, t.warning_percent, t.retention_days";
    private const string DomainColumns = "d.storage_octets, d.warning_percent, d.retention_days";
    private const string AccountColumns = "a.storage_octets, a.warning_percent, a.retention_days";

    private const string AccountQuery =
        $"SELECT a.local_part || '@' || d.name, {TenantColumns}, {DomainColumns}, {AccountColumns}, a.id, "
        + "t.id, t.total_octets FROM account a "
        + "JOIN domain d ON d.id = a.domain JOIN tenant t ON t.id = a.tenant ";

    /// <summary>Selects the target's name, then the limits of each level from its tenant down to itself.</summary>
    public static (string Query, object[] Values) Find(LimitTarget target) => target switch
    {
        LimitTarget.Tenant tenant => (
            $"SELECT t.name, {TenantColumns} FROM tenant t WHERE t.folded = $1", [Folded.Tenant(tenant.Name)]),
        LimitTarget.Domain domain => (
            $"SELECT d.name, {TenantColumns}, {DomainColumns} FROM domain d "
            + "JOIN tenant t ON t.id = d.tenant WHERE d.folded = $1",
            [Folded.Domain(domain.Name)]),
        LimitTarget.Account account => (
            AccountQuery + "WHERE d.folded = $1 AND a.folded = $2",
            [Folded.Domain(account.DomainName), Folded.LocalPart(account.LocalPart)]),
        LimitTarget.Mailbox mailbox => (AccountQuery + "WHERE a.id = $1", [mailbox.Id.Value]),
        _ => throw new UnreachableException(),
    };

    /// <summary>The update of the target's own level, its key ($4), and the limits that level has now.</summary>
    public static (string Update, object Key, MailboxLimits Limits) Set(LimitTarget target, LimitLevels found) =>
        target switch
        {
            LimitTarget.Tenant tenant =>
                ($"UPDATE tenant{SetLimits}folded = $4", Folded.Tenant(tenant.Name), found.Tenant),
            LimitTarget.Domain domain =>
                ($"UPDATE domain{SetLimits}folded = $4", Folded.Domain(domain.Name), found.Domain),
            _ => ($"UPDATE account{SetLimits}id = $4", found.Id!.Value.Value, found.Mailbox),
        };
}
