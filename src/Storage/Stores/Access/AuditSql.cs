using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Outbound.Webhooks;

namespace MailCluster.Storage.Stores.Access;

/// <summary>Writes an audit entry. Both engines and their store writers use the same statement.</summary>
internal static class AuditSql
{
    private const string Insert =
        "INSERT INTO audit (at, actor, role, source, action, account, target, changes, tenant, tenant_name) "
        + "VALUES ($1, $2, $3, $4, $5, $6, $7, $8, coalesce((SELECT id FROM tenant WHERE folded = $10), $9), "
        + "(SELECT name FROM tenant WHERE id = $9 OR folded = $10 LIMIT 1))";

    /// <summary>Returns the insert of the entry, followed by those of its webhook events.</summary>
    public static (string Sql, object[] Values)[] StatementsOf(AuditEntry entry, DateTimeOffset now) =>
        [(Insert, Values(entry, now)), .. WebhookEvent.Of(entry, now).Select(WebhookQueue.StatementOf)];

    private static object[] Values(AuditEntry entry, DateTimeOffset now) =>
    [
        now.ToUnixTimeMilliseconds(), SpoolText.Storable(entry.Actor.Name)!, (long)entry.Actor.Role,
        entry.Actor.Source, entry.Action, entry.Account?.Value ?? 0, SpoolText.Storable(entry.Target)!,
        JsonSerializer.Serialize(entry.Changes, AuditChangeJson.Default.IReadOnlyListAuditChange),
        entry.Tenant?.Value ?? 0, Folded.Tenant(entry.NewTenant ?? ""),
    ];

    public static IReadOnlyList<AuditChange> ReadChanges(string json) =>
        JsonSerializer.Deserialize(json, AuditChangeJson.Default.IReadOnlyListAuditChange) ?? [];
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(IReadOnlyList<AuditChange>))]
internal sealed partial class AuditChangeJson : JsonSerializerContext;
