using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Webhooks;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Webhooks;

namespace MailCluster.Storage.Stores.Feedback;

/// <summary>The complaints about one user's messages.</summary>
internal sealed record ComplaintSum(long Account, string User, string Tenant, long LastDay, long All, bool IsHeld);

/// <summary>Stores complaints, and whose mail is held because of them. All nodes are notified of a hold.</summary>
internal sealed class ComplaintStore : IDisposable
{
    private const string Add =
        "INSERT INTO complaint (account, body, received, signer) SELECT id, $2, $3, $4 FROM account WHERE id = $1 "
        + "ON CONFLICT DO NOTHING";

    private const string Hold =
        "INSERT INTO complaint_hold (account, is_held, changed) SELECT id, 1, $2 FROM account WHERE id = $1 "
        + "AND (SELECT count(*) FROM complaint WHERE account = $1 AND received > $2 - 86400000 "
        + "AND received > coalesce((SELECT changed FROM complaint_hold WHERE account = $1), 0)) >= $3 "
        + "ON CONFLICT (account) DO UPDATE SET is_held = 1, changed = excluded.changed "
        + "WHERE complaint_hold.is_held = 0";

    private const string Sums =
        "SELECT a.id, a.local_part || '@' || d.name, t.name, "
        + "(SELECT count(*) FROM complaint c WHERE c.account = a.id AND received > $1), "
        + "(SELECT count(*) FROM complaint c WHERE c.account = a.id), coalesce(h.is_held, 0) "
        + "FROM (SELECT account FROM complaint WHERE account > $2 "
        + "UNION SELECT account FROM complaint_hold WHERE is_held = 1 AND account > $2) u "
        + "JOIN account a ON a.id = u.account JOIN domain d ON d.id = a.domain JOIN tenant t ON t.id = a.tenant "
        + "LEFT JOIN complaint_hold h ON h.account = a.id WHERE $4 IN (0, t.id) ORDER BY a.id LIMIT $3";

    private static readonly TimeSpan CacheLifetime = TimeSpan.FromMinutes(10);

    private readonly ISqlEngine _engine;

    public ComplaintStore(ISqlEngine engine, TimeProvider time)
    {
        _engine = engine;
        Held = OwnerQuery.ComplaintHolds.NewCache(engine, CacheLifetime, time);
        engine.LimitsChanged += Held.Clear;
    }

    /// <summary>The accounts whose mail is held.</summary>
    public OwnerCache Held { get; }

    /// <summary>Records a complaint with its webhook event, and holds the user's mail if that is due.</summary>
    /// <returns>False if there has been a complaint about this message before.</returns>
    public async Task<bool> AddAsync(
        AccountRecord user, BodyId message, string signer, int? holdAfter, DateTimeOffset now,
        CancellationToken cancellationToken) => (await _engine.ChangeAsync(
        DirectoryScope.Of(user),
        async session =>
        {
            var time = now.ToUnixTimeMilliseconds();
            if (await session.RunAsync(Add, user.Id.Value, message.Value, time, signer).ConfigureAwait(false) == 0)
            {
                return (IsNew: false, Holds: false);
            }

            var holds = holdAfter is { } limit
                && await session.RunAsync(Hold, user.Id.Value, time, (long)limit).ConfigureAwait(false) > 0;
            await session.QueueAsync(new WebhookEvent(
                EventKinds.Complaint, user.Tenant, now,
                ("message", message.Value.ToString("X", CultureInfo.InvariantCulture)), ("user", user.Address),
                ("reporter", signer), ("action", holds ? "hold" : "none"))).ConfigureAwait(false);
            return (IsNew: true, Holds: holds);
        },
        static result => new ChangeNotice(null, Limits: result.Holds), cancellationToken).ConfigureAwait(false)).IsNew;

    /// <returns>False if the user's mail is not held.</returns>
    public async Task<bool> ReleaseAsync(AccountId user, DateTimeOffset now, CancellationToken cancellationToken) =>
        await _engine.ChangeAsync(
            DirectoryScope.OfLogin(user.Value),
            session => session.RunAsync(
                "UPDATE complaint_hold SET is_held = 0, changed = $2 WHERE account = $1 AND is_held = 1", user.Value,
                now.ToUnixTimeMilliseconds()),
            static rows => new ChangeNotice(null, Limits: rows > 0), cancellationToken).ConfigureAwait(false) > 0;

    /// <param name="tenant">Null for all tenants.</param>
    public ValueTask<ImmutableArray<ComplaintSum>> ListAsync(
        TenantId? tenant, long after, int limit, DateTimeOffset now, CancellationToken cancellationToken) =>
        _engine.ReadAsync(
            session => session.ListAsync(
                Sums,
                static row => new ComplaintSum(
                    row.Number(0), row.Text(1), row.Text(2), row.Number(3), row.Number(4), row.Number(5) != 0),
                now.AddDays(-1).ToUnixTimeMilliseconds(), after, (long)limit, tenant?.Value ?? 0),
            cancellationToken);

    /// <inheritdoc cref="ReportStore.ExpireAsync"/>
    public async Task<bool> ExpireAsync(DateTimeOffset before, CancellationToken cancellationToken) =>
        await _engine.WriteAsync(
            session => session.RunAsync(
                "DELETE FROM complaint WHERE (account, body) IN "
                + "(SELECT account, body FROM complaint WHERE received < $1 ORDER BY received LIMIT 1000)",
                before.ToUnixTimeMilliseconds()),
            cancellationToken).ConfigureAwait(false) > 0;

    public void Dispose() => _engine.LimitsChanged -= Held.Clear;
}
