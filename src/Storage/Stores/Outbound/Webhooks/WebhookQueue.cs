using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Storage.Stores.Outbound.Webhooks;

/// <summary>One event for one webhook, with the state of its delivery.</summary>
/// <param name="Tenant">The name of the event's tenant at the time.</param>
/// <param name="Data">A JSON object.</param>
/// <param name="Due">Null once the event has been delivered or given up.</param>
internal sealed record QueuedEvent(
    long Id, string Type, string? Tenant, string Data, DateTimeOffset Created, DateTimeOffset? Due, int Attempts,
    DateTimeOffset? Attempted, bool IsDelivered, string Outcome);

/// <summary>The statements for the queue of webhook events.</summary>
internal static class WebhookQueue
{
    /// <summary>Older events of a webhook are dropped, whether they have been delivered or not.</summary>
    public const int EventsMax = 20_000;

    /// <summary>Events that are over are kept while they are among this many newest ones.</summary>
    public const int ShownMax = 100;

    public const string TestType = "webhook.test";

    private const string Columns = "INSERT INTO webhook_event (webhook, tenant, type, data, created, about) ";

    /// <summary>Adds the permanent ids to the object $2. A new user's id is known only inside the commit.</summary>
    private const string DataWithIds =
        "'{' || coalesce('\"tenantId\":\"' || coalesce((SELECT coalesce(permanent_id, id) FROM tenant "
        + "WHERE id = e.tenant), nullif($9, 0)) || '\",', '') || coalesce('\"userId\":\"' || coalesce(nullif($10, 0), "
        + "(SELECT coalesce(permanent_id, id) FROM account WHERE id = $11), "
        + "(SELECT coalesce(permanent_id, id) FROM account WHERE folded = $12 AND tenant + 0 = e.tenant "
        + "AND domain = (SELECT id FROM domain WHERE folded IN ($13, $14) LIMIT 1))) || '\",', '') || substr($2, 2)";

    private const string Insert =
        Columns + $"SELECT w.id, w.tenant, $1, {DataWithIds}, $3, (SELECT name FROM tenant WHERE id = e.tenant) FROM "
        + "(SELECT coalesce((SELECT id FROM tenant WHERE folded = $5), (SELECT tenant FROM account WHERE id = $6), "
        + "(SELECT tenant FROM domain WHERE id = $7), $8) AS tenant) e "
        + "JOIN webhook w ON w.tenant IN (0, e.tenant) WHERE w.is_enabled = 1 "
        + $"AND ({StoredEvents.IsAll} OR (w.events & $4) <> 0)";

    private const string Rows =
        "SELECT id, type, about, data, created, due, attempts, attempted, is_delivered, result FROM webhook_event "
        + "WHERE webhook = $1 ";

    private const string NthNewest =
        "(SELECT id FROM webhook_event WHERE webhook = $1 ORDER BY id DESC LIMIT 1 OFFSET $2)";

    /// <summary>Returns the statement that queues the event. Without a subscriber, it writes nothing.</summary>
    public static (string Sql, object[] Values) StatementOf(WebhookEvent happened) => (
        Insert,
        [
            happened.Type,
            new JsonObject(
                happened.Data.Select(static one => KeyValuePair.Create<string, JsonNode?>(one.Name, JsonOf(one.Value))))
                .ToJsonString(),
            happened.Time.ToUnixTimeMilliseconds(), (long)happened.Kind, Folded.Tenant(happened.NewTenant ?? ""),
            happened.User.Value, happened.Domain.Value, happened.Tenant.Value, .. IdValues(happened),
        ]);

    public static ValueTask<int> QueueAsync(this ISqlSession session, WebhookEvent happened)
    {
        var (sql, values) = StatementOf(happened);
        return session.RunAsync(sql, values);
    }

    public static ValueTask<int> QueueTestAsync(ISqlSession session, long webhook, DateTimeOffset now) =>
        session.RunAsync(
            Columns + "SELECT id, tenant, $2, '{}', $3, (SELECT name FROM tenant t WHERE t.id = w.tenant) "
            + "FROM webhook w WHERE id = $1", webhook, TestType, now.ToUnixTimeMilliseconds());

    /// <summary>Lists new events before repeats, and otherwise the oldest first.</summary>
    /// <param name="slowTypes">
    /// The types of the events that wait for an answer. Their neighbours in the queue are likely to be slow too, so
    /// other types and newer events come first.
    /// </param>
    public static ValueTask<ImmutableArray<QueuedEvent>> ListDueAsync(
        ISqlSession session, long webhook, DateTimeOffset now, int limit, long[] taken, string[] slowTypes)
    {
        object[] values = [webhook, now.ToUnixTimeMilliseconds(), (long)limit];
        return slowTypes is [] ? session.ListAsync(Rows + "AND due <= $2 ORDER BY due, id LIMIT $3", Read, values)
            : session.ListAsync(
                Rows + "AND due <= $2 AND NOT (id = ANY ($4)) ORDER BY type = ANY ($5), due, id DESC LIMIT $3", Read,
                [.. values, taken, slowTypes]);
    }

    public static ValueTask<ImmutableArray<QueuedEvent>> ListNewestAsync(ISqlSession session, long webhook) =>
        session.ListAsync(Rows + "ORDER BY id DESC LIMIT $2", Read, webhook, (long)ShownMax);

    public static ValueTask<int> SaveAsync(ISqlSession session, QueuedEvent state) => session.RunAsync(
        "UPDATE webhook_event SET due = $2, attempts = $3, attempted = $4, is_delivered = $5, result = $6 "
        + "WHERE id = $1 AND is_delivered = 0",
        state.Id, state.Due?.ToUnixTimeMilliseconds(), (long)state.Attempts, state.Attempted?.ToUnixTimeMilliseconds(),
        state.IsDelivered ? 1L : 0L, SpoolText.Storable(state.Outcome));

    /// <summary>Deletes what is no longer shown, and gives up the events that were created before a time.</summary>
    /// <returns>The number of events that will not be delivered.</returns>
    public static async ValueTask<int> TrimAsync(ISqlSession session, long webhook, DateTimeOffset expired)
    {
        await session.RunAsync(
            $"DELETE FROM webhook_event WHERE webhook = $1 AND due IS NULL AND id <= {NthNewest}", webhook,
            (long)ShownMax).ConfigureAwait(false);
        return await session.RunAsync(
                $"DELETE FROM webhook_event WHERE webhook = $1 AND id <= {NthNewest}", webhook, (long)EventsMax)
                .ConfigureAwait(false)
            + await session.RunAsync(
                "UPDATE webhook_event SET due = NULL WHERE webhook = $1 AND due IS NOT NULL AND created < $2", webhook,
                expired.ToUnixTimeMilliseconds()).ConfigureAwait(false);
    }

    /// <summary>Returns the parameters of <see cref="DataWithIds"/>.</summary>
    private static object[] IdValues(WebhookEvent happened)
    {
        var change = happened.Change;
        var isTenant = change?.Action.StartsWith("tenant.", StringComparison.Ordinal) == true;
        var (removed, target) = (change?.RemovedId ?? 0, isTenant ? "" : SpoolText.Storable(change?.Target) ?? "");
        var at = target.LastIndexOf('@');
        var (user, domain) = at < 0 ? ("", "") : (target[..at], target[(at + 1)..]);
        return
        [
            isTenant ? removed : 0, isTenant ? 0 : removed, (change?.Account ?? happened.User).Value,
            Folded.LocalPart(user), Folded.Domain(domain), ImportPlan.OtherForm(domain),
        ];
    }

    private static JsonNode? JsonOf(object? value) => value switch
    {
        long number => number,
        AuditChange[] changes =>
            JsonSerializer.SerializeToNode(changes, AuditChangeJson.Default.IReadOnlyListAuditChange),
        _ => SpoolText.Storable((string?)value),
    };

    private static QueuedEvent Read(ISqlRow row) => new(
        row.Number(0), row.Text(1), row.IsNull(2) ? null : row.Text(2), row.Text(3), row.Time(4),
        row.IsNull(5) ? null : row.Time(5), (int)row.Number(6), row.IsNull(7) ? null : row.Time(7), row.Number(8) != 0,
        row.Text(9));
}
