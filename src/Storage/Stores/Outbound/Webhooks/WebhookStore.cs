using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores.Outbound.Webhooks;

/// <param name="Tenant">Null for a webhook of the host.</param>
/// <param name="Problem">Why the server has turned the webhook off, or empty.</param>
/// <param name="Failures">The number of failed attempts since the last success.</param>
/// <param name="Pauses">How often in a row the server was unreachable or has asked for a pause.</param>
internal sealed record Webhook(
    long Id, TenantId? Tenant, string? TenantName, string Url, EventKinds Events, DateTimeOffset Created,
    bool IsEnabled, string Problem, int Failures, int Pauses = 0);

/// <summary>The state of a webhook after a round of delivery attempts.</summary>
/// <param name="Problem">Not null if the webhook is to be turned off.</param>
internal sealed record WebhookTurn(DateTimeOffset Next, int Failures, int Pauses, string? Problem = null);

/// <summary>Stores the webhooks. Their secrets are encrypted with the data key.</summary>
internal sealed class WebhookStore(ISqlEngine engine, SecretProtector secrets)
{
    /// <summary>The number of webhooks that a tenant or the host can have.</summary>
    public const int PerOwnerMax = 10;

    private const string Rows =
        "SELECT w.id, w.tenant, t.name, w.url, w.events, w.created, w.is_enabled, w.problem, w.failures, w.pauses "
        + "FROM webhook w LEFT JOIN tenant t ON t.id = w.tenant WHERE (w.tenant = 0 OR t.id IS NOT NULL) ";

    private const string Add =
        "INSERT INTO webhook (tenant, url, events, created, secret) SELECT $1, $2, $3, $4, $5 "
        + "WHERE (SELECT count(*) FROM webhook WHERE tenant = $1) < $6 RETURNING id";

    /// <summary>The notice wakes the job that sends the events, on whichever node has it.</summary>
    private static readonly ChangeNotice s_wake = ChangeNotice.OfHost(Topics.Jobs);

    /// <returns>The id, or null if the owner has too many webhooks.</returns>
    public Task<long?> AddAsync(
        TenantId? tenant, string url, EventKinds events, byte[] secret, DateTimeOffset now,
        CancellationToken cancellationToken)
    {
        var stored = secrets.Protect(SecretColumns.WebhookSecret, secret);
        return engine.ChangeAsync(
            DirectoryScope.Of(tenant),
            session => session.NumberAsync(
                Add, tenant?.Value ?? 0, url, StoredEvents.Write(events), now.ToUnixTimeMilliseconds(), stored,
                (long)PerOwnerMax),
            static id => id is null ? default : s_wake, cancellationToken);
    }

    public async ValueTask<Webhook?> FindAsync(long id, CancellationToken cancellationToken) =>
        (await ListAsync("AND w.id = $1", [id], cancellationToken).ConfigureAwait(false)).FirstOrDefault();

    /// <param name="tenant">Null for the webhooks of the host and of all tenants.</param>
    public ValueTask<ImmutableArray<Webhook>> ListAsync(
        TenantId? tenant, long after, int limit, CancellationToken cancellationToken) => tenant is { } id
        ? ListAsync(
            "AND w.tenant = $3 AND w.id > $1 ORDER BY w.id LIMIT $2", [after, (long)limit, id.Value], cancellationToken)
        : ListAsync("AND w.id > $1 ORDER BY w.id LIMIT $2", [after, (long)limit], cancellationToken);

    public async ValueTask<bool> IsUsedAsync(CancellationToken cancellationToken) => await engine.ReadAsync(
        static session => session.NumberAsync("SELECT id FROM webhook WHERE is_enabled = 1 LIMIT 1"),
        cancellationToken).ConfigureAwait(false) is not null;

    /// <summary>Lists the webhooks that have events to send, beginning with those that have waited longest.</summary>
    public ValueTask<ImmutableArray<Webhook>> ListDueAsync(
        DateTimeOffset now, int limit, CancellationToken cancellationToken) => ListAsync(
        "AND w.is_enabled = 1 AND w.next_turn <= $1 "
        + "AND (SELECT min(due) FROM webhook_event e WHERE e.webhook = w.id AND due IS NOT NULL) <= $1 "
        + "ORDER BY w.next_turn LIMIT $2", [now.ToUnixTimeMilliseconds(), (long)limit], cancellationToken);

    /// <summary>Returns the secrets that sign now, the newest first. There is none if the webhook is gone.</summary>
    public async ValueTask<byte[][]> ReadSecretsAsync(long id, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var rows = await engine.ReadAsync(
            session => session.ListAsync(
                "SELECT secret, CASE WHEN old_until > $2 THEN old_secret END FROM webhook WHERE id = $1",
                static row => (Current: row.Octets(0), Old: row.IsNull(1) ? null : row.Octets(1)), id,
                now.ToUnixTimeMilliseconds()),
            cancellationToken).ConfigureAwait(false);
        return rows is not [var (current, old)] ? [] :
        [
            secrets.Unprotect(SecretColumns.WebhookSecret, current),
            .. old is null ? [] : (byte[][])[secrets.Unprotect(SecretColumns.OldWebhookSecret, old)],
        ];
    }

    /// <param name="until">The present secret goes on signing until then.</param>
    public async Task RotateAsync(long id, byte[] secret, DateTimeOffset until, CancellationToken cancellationToken)
    {
        if (await ReadSecretsAsync(id, until, cancellationToken).ConfigureAwait(false) is [var present, ..])
        {
            object[] values =
            [
                id, secrets.Protect(SecretColumns.WebhookSecret, secret),
                secrets.Protect(SecretColumns.OldWebhookSecret, present), until.ToUnixTimeMilliseconds(),
            ];
            await engine.WriteAsync(
                session => session.RunAsync(
                    "UPDATE webhook SET secret = $2, old_secret = $3, old_until = $4 WHERE id = $1", values),
                cancellationToken).ConfigureAwait(false);
        }
    }

    public Task SetEnabledAsync(long id, bool isEnabled, CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.Host,
        session => session.RunAsync(
            "UPDATE webhook SET is_enabled = $2, problem = '', next_turn = 0 WHERE id = $1 AND is_enabled <> $2", id,
            isEnabled ? 1L : 0L),
        rows => rows > 0 && isEnabled ? s_wake : default, cancellationToken);

    public Task RemoveAsync(long id, CancellationToken cancellationToken) => engine.WriteAsync(
        async session => await session.RunAsync("DELETE FROM webhook WHERE id = $1", id).ConfigureAwait(false)
            + await session.RunAsync("DELETE FROM webhook_event WHERE webhook = $1", id).ConfigureAwait(false),
        cancellationToken);

    /// <summary>Queues a test event, and ends the pause after a failure.</summary>
    public Task TestAsync(long id, DateTimeOffset now, CancellationToken cancellationToken) => engine.WriteAsync(
        async session =>
            await session.RunAsync("UPDATE webhook SET next_turn = 0 WHERE id = $1", id).ConfigureAwait(false)
            + await WebhookQueue.QueueTestAsync(session, id, now).ConfigureAwait(false),
        cancellationToken);

    public ValueTask<ImmutableArray<QueuedEvent>> ListNewestEventsAsync(long id, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => WebhookQueue.ListNewestAsync(session, id), cancellationToken);

    /// <inheritdoc cref="WebhookQueue.ListDueAsync"/>
    public ValueTask<ImmutableArray<QueuedEvent>> ListDueEventsAsync(
        long id, DateTimeOffset now, int limit, long[] taken, string[] slowTypes, CancellationToken stop) =>
        engine.ReadAsync(session => WebhookQueue.ListDueAsync(session, id, now, limit, taken, slowTypes), stop);

    /// <summary>Records the attempts, and gives up the events that were created before a time.</summary>
    /// <returns>The number of events that were given up or dropped.</returns>
    public Task<int> EndTurnAsync(
        long id, WebhookTurn turn, IEnumerable<QueuedEvent> attempted, DateTimeOffset expired,
        CancellationToken cancellationToken) => engine.WriteBookkeepingAsync(
        async session =>
        {
            // A slow turn must not undo the pause or the problem that a later one has stored.
            await session.RunAsync(
                "UPDATE webhook SET next_turn = CASE WHEN next_turn > $2 THEN next_turn ELSE $2 END, failures = $3, "
                + "problem = CASE WHEN $4 = '' THEN problem ELSE $4 END, is_enabled = is_enabled * $5, pauses = $6 "
                + "WHERE id = $1", id, turn.Next.ToUnixTimeMilliseconds(), (long)turn.Failures, turn.Problem ?? "",
                turn.Problem is null ? 1L : 0L, (long)turn.Pauses).ConfigureAwait(false);
            foreach (var state in attempted)
            {
                await WebhookQueue.SaveAsync(session, state).ConfigureAwait(false);
            }

            return await WebhookQueue.TrimAsync(session, id, expired).ConfigureAwait(false);
        },
        cancellationToken);

    private ValueTask<ImmutableArray<Webhook>> ListAsync(
        string rest, object[] values, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            Rows + rest,
            static row => new Webhook(
                row.Number(0), row.Number(1) == 0 ? null : new TenantId(row.Number(1)),
                row.IsNull(2) ? null : row.Text(2), row.Text(3), StoredEvents.Read(row.Number(4)), row.Time(5),
                row.Number(6) != 0, row.Text(7), (int)row.Number(8), (int)row.Number(9)),
            values),
        cancellationToken);
}
