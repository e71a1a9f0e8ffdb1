using System.Text.Json;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Outbound.Webhooks;

namespace MailCluster.Storage.Stores.Domains.Certificates;

/// <summary>
/// Lets one node at a time work on a certificate. A claim expires unless it is extended, so another node resumes the
/// work of a dead one. Every write checks the claim, so a node that lost it changes nothing.
/// </summary>
internal sealed class CertificateClaims(ISqlEngine engine)
{
    private const string Earliest = "WHERE queue = $1 AND domain >= 0 AND due <= $2 ORDER BY due LIMIT 1";
    private const string Claimed = "WHERE domain = $1 AND subject = $2 AND claim = $3";

    // A request that arrived during the step makes the row due at once.
    private const string Finish =
        "UPDATE certificate SET claim = 0, due = CASE WHEN requests > $4 THEN $5 ELSE $6 END, "
        + "requests = requests - $4, queue = $7, has_problem = $8, progress = $9 " + Claimed;

    private const string Record =
        "UPDATE certificate SET version = $3, names = $4, directory = $5, not_before = $6, not_after = $7 "
        + "WHERE domain = $1 AND subject = $2";

    private const string SaveChallenge =
        "INSERT INTO acme_challenge (name, token, key_authorization, expires) VALUES ($1, $2, $3, $4) "
        + "ON CONFLICT (name) DO UPDATE SET token = excluded.token, key_authorization = excluded.key_authorization, "
        + "expires = excluded.expires";

    /// <summary>The CA may still be validating the other names of an order that has failed.</summary>
    private static readonly TimeSpan ChallengeGrace = TimeSpan.FromMinutes(2);

    /// <summary>Returns when the first row of a queue is due, or null if the queue is empty.</summary>
    public async ValueTask<DateTimeOffset?> FindDueAsync(CertificateQueue queue, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.NumberAsync("SELECT due FROM certificate " + Earliest, (long)queue, long.MaxValue),
            cancellationToken).ConfigureAwait(false) is { } due ? DateTimeOffset.FromUnixTimeMilliseconds(due) : null;

    /// <summary>Claims the row that has been due for the longest time. Returns null if none is due.</summary>
    public Task<CertificateRow?> ClaimAsync(
        CertificateQueue queue, DateTimeOffset now, DateTimeOffset until, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                if (await session.FindAsync(
                    CertificateStore.Rows.Append(Earliest + " FOR UPDATE"), (long)queue,
                    now.ToUnixTimeMilliseconds()).ConfigureAwait(false) is not { } row)
                {
                    return null;
                }

                var claim = Random.Shared.NextInt64(1, long.MaxValue);
                _ = await session.RunAsync(
                    "UPDATE certificate SET claim = $3, due = $4 WHERE domain = $1 AND subject = $2", row.Id.Domain,
                    row.Id.Subject, claim, until.ToUnixTimeMilliseconds()).ConfigureAwait(false);
                return row with { Claim = claim };
            },
            cancellationToken);

    /// <returns>False if the claim was lost.</returns>
    public Task<bool> ExtendAsync(CertificateRow row, DateTimeOffset until, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session => await session.RunAsync(
                "UPDATE certificate SET due = $4 " + Claimed, row.Id.Domain, row.Id.Subject, row.Claim,
                until.ToUnixTimeMilliseconds()).ConfigureAwait(false) > 0,
            cancellationToken);

    /// <returns>False if the claim was lost.</returns>
    public Task<bool> SaveChallengeAsync(
        CertificateRow row, OpenChallenge challenge, DateTimeOffset expires, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session => await HoldsAsync(session, row).ConfigureAwait(false) && await session.RunAsync(
                SaveChallenge, challenge.Name, challenge.Token, challenge.KeyAuthorization,
                expires.ToUnixTimeMilliseconds()).ConfigureAwait(false) > 0,
            cancellationToken);

    /// <summary>Saves the key of the open order, before a request for it is sent to the CA.</summary>
    /// <returns>False if the claim was lost.</returns>
    public Task<bool> SaveOrderKeyAsync(CertificateRow row, byte[] key, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session => await HoldsAsync(session, row).ConfigureAwait(false) && await session.RunAsync(
                "INSERT INTO certificate_key (domain, subject, order_key) VALUES ($1, $2, $3) "
                + "ON CONFLICT (domain, subject) DO UPDATE SET order_key = excluded.order_key", row.Id.Domain,
                row.Id.Subject, key).ConfigureAwait(false) > 0,
            cancellationToken);

    public ValueTask<byte[]?> FindOrderKeyAsync(CertificateId id, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(
                "SELECT order_key FROM certificate_key WHERE domain = $1 AND subject = $2 AND order_key IS NOT NULL",
                static row => row.Octets(0), id.Domain, id.Subject),
            cancellationToken);

    /// <summary>
    /// Saves the result of a step and releases the claim. All nodes are notified of a new certificate.
    /// </summary>
    /// <returns>False if the claim was lost.</returns>
    public Task<bool> FinishAsync(
        CertificateRow row, CertificateStep step, DateTimeOffset now, CancellationToken cancellationToken) =>
        step.Obtained is null
            ? engine.WriteBookkeepingAsync(session => FinishAsync(session, row, step, now), cancellationToken)
            : engine.ChangeAsync(
                DirectoryScope.Host with { Domains = [row.Id.Domain] }, session => FinishAsync(session, row, step, now),
                isSaved => isSaved ? ChangeNotice.OfDomain(row.Id.Subject, Topics.Private) : default,
                cancellationToken);

    private static async ValueTask<bool> FinishAsync(
        ISqlSession session, CertificateRow row, CertificateStep step, DateTimeOffset now)
    {
        var (domain, subject) = row.Id;
        var queue = step.Progress.Order is not null ? CertificateQueue.Open
            : row.Id.IsHost || row.Issued is not null || step.Obtained is not null ? CertificateQueue.Urgent
            : CertificateQueue.First;
        if (await session.RunAsync(
            Finish, domain, subject, row.Claim, row.Requests, now.ToUnixTimeMilliseconds(),
            step.Due.ToUnixTimeMilliseconds(), (long)queue, step.HasProblem ? 1L : 0L,
            JsonSerializer.Serialize(step.Progress, CertificateProgressJson.Default.CertificateProgress))
            .ConfigureAwait(false) == 0)
        {
            return false;
        }

        if (step.Progress.Failures > row.Progress.Failures)
        {
            await session.QueueAsync(new WebhookEvent(
                EventKinds.CertificateFailed, default, now, ("certificate", subject),
                ("problem", step.Progress.Problem), ("failures", (long)step.Progress.Failures))
            {
                Domain = new(domain),
            }).ConfigureAwait(false);
        }

        if (step.Obtained is var (facts, stored))
        {
            // Directory changes run one at a time, so versions increase in the order of their commits.
            var newest = await session.NumberAsync("SELECT max(version) FROM certificate").ConfigureAwait(false) ?? 0;
            _ = await session.RunAsync(
                Record, domain, subject, Math.Max(newest + 1, now.ToUnixTimeMilliseconds()),
                string.Join(' ', facts.Names), facts.Directory, facts.NotBefore.ToUnixTimeMilliseconds(),
                facts.NotAfter.ToUnixTimeMilliseconds()).ConfigureAwait(false);
            _ = await session.RunAsync(
                "UPDATE certificate_key SET chain = $3, private_key = $4 WHERE domain = $1 AND subject = $2",
                domain, subject, stored.Chain, stored.Key).ConfigureAwait(false);
        }

        if (row.Progress.Order is { } closed && closed.Url != step.Progress.Order?.Url)
        {
            _ = await session.RunAsync(
                "UPDATE certificate_key SET order_key = NULL WHERE domain = $1 AND subject = $2", domain, subject)
                .ConfigureAwait(false);
            _ = await session.RunAsync(
                "UPDATE acme_challenge SET expires = $2 WHERE name = ANY ($1)", closed.Names,
                (step.Obtained is null ? now + ChallengeGrace : now).ToUnixTimeMilliseconds()).ConfigureAwait(false);
        }

        return true;
    }

    private static async ValueTask<bool> HoldsAsync(ISqlSession session, CertificateRow row) =>
        await session.NumberAsync(
            "SELECT claim FROM certificate " + Claimed + " FOR UPDATE", row.Id.Domain, row.Id.Subject, row.Claim)
            .ConfigureAwait(false) is not null;
}
