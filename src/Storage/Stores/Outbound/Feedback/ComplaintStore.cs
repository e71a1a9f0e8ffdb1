using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Outbound.Webhooks;

namespace MailCluster.Storage.Stores.Outbound.Feedback;

/// <summary>The complaints about one user's messages.</summary>
internal sealed record ComplaintSum(long Account, string User, string Tenant, long LastDay, long All, bool IsHeld);

/// <param name="Recipient">Null if the report is redacted.</param>
/// <param name="Complainant">Each value counts once for a message.</param>
/// <param name="Recipients">The number of the message's recipients, which limits its complaints.</param>
internal sealed record CountedComplaint(
    BodyId Message, string MessageId, string Signer, string? Recipient, long Complainant, int Recipients);

/// <summary>Stores complaints, and whose mail is held because of them. All nodes are notified of a hold.</summary>
internal sealed class ComplaintStore(ISqlEngine engine)
{
    private const string All = "(SELECT account, body, complainant, received FROM complaint "
        + "UNION ALL SELECT account, body, complainant, received FROM further_complaint) c";

    private const string Values =
        " (account, body, received, signer, complainant) SELECT id, $2, $3, $4, $5 FROM account WHERE id = $1 "
        + "ON CONFLICT DO NOTHING";

    private const string Hold =
        "INSERT INTO complaint_hold (account, is_held, changed) SELECT id, 1, $2 FROM account WHERE id = $1 "
        + $"AND (SELECT count(*) FROM {All} WHERE account = $1 AND received > $2 - 86400000 "
        + "AND received > coalesce((SELECT changed FROM complaint_hold WHERE account = $1), 0)) >= $3 "
        + "ON CONFLICT (account) DO UPDATE SET is_held = 1, changed = excluded.changed "
        + "WHERE complaint_hold.is_held = 0";

    private const string Sums =
        "SELECT a.id, a.local_part || '@' || d.name, t.name, "
        + $"(SELECT count(*) FROM {All} WHERE c.account = a.id AND received > $1), "
        + $"(SELECT count(*) FROM {All} WHERE c.account = a.id), coalesce(h.is_held, 0) "
        + $"FROM (SELECT account FROM {All} WHERE account > $2 "
        + "UNION SELECT account FROM complaint_hold WHERE is_held = 1 AND account > $2) u "
        + "JOIN account a ON a.id = u.account JOIN domain d ON d.id = a.domain JOIN tenant t ON t.id = a.tenant "
        + "LEFT JOIN complaint_hold h ON h.account = a.id WHERE $4 IN (0, t.id) ORDER BY a.id LIMIT $3";

    /// <summary>Returns the user who has sent a message, or null if that user has been removed.</summary>
    /// <param name="id">Null if the trace has only the address.</param>
    public ValueTask<AccountRecord?> FindSenderAsync(
        AccountId? id, string address, DateTimeOffset sent, CancellationToken cancellationToken) => engine.ReadAsync(
        session => id is { } known ? session.FindAccountAsync(known) : FormerHolders.FindAsync(session, address, sent),
        cancellationToken);

    /// <summary>Records a complaint with its webhook event, and holds the user's mail if that is due.</summary>
    /// <returns>False if the complaint is a repeat, or if all recipients have complained.</returns>
    public async Task<bool> AddAsync(
        AccountRecord user, CountedComplaint complaint, int? holdAfter, DateTimeOffset now,
        CancellationToken cancellationToken) => (await engine.ChangeAsync(
        DirectoryScope.Of(user),
        async session =>
        {
            var (time, message, signer) = (now.ToUnixTimeMilliseconds(), complaint.Message, complaint.Signer);
            var earlier = await session.NumbersAsync(
                $"SELECT complainant FROM {All} WHERE account = $1 AND body = $2", user.Id.Value, message.Value)
                .ConfigureAwait(false);
            if (earlier.Length >= complaint.Recipients || earlier.Contains(complaint.Complainant)
                || await session.RunAsync(
                    (earlier.IsEmpty ? "INSERT INTO complaint" : "INSERT INTO further_complaint") + Values,
                    user.Id.Value, message.Value, time, signer, complaint.Complainant).ConfigureAwait(false) == 0)
            {
                return (IsNew: false, Holds: false);
            }

            var holds = holdAfter is { } limit
                && await session.RunAsync(Hold, user.Id.Value, time, (long)limit).ConfigureAwait(false) > 0;
            await session.QueueAsync(new WebhookEvent(
                EventKinds.Complaint, user.Tenant, now,
                ("message", message.Value.ToString("X", CultureInfo.InvariantCulture)), ("user", user.Address),
                ("reporter", signer), ("action", holds ? "hold" : "none"),
                WebhookEvent.MessageIdOf(complaint.MessageId), ("recipient", complaint.Recipient)))
                .ConfigureAwait(false);
            return (IsNew: true, Holds: holds);
        },
        result => result.Holds ? ChangeNotice.Of(user, Topics.Mail) : default,
        cancellationToken).ConfigureAwait(false)).IsNew;

    /// <returns>False if the user's mail is not held.</returns>
    public async Task<bool> ReleaseAsync(AccountId user, DateTimeOffset now, CancellationToken cancellationToken) =>
        await engine.ChangeAsync(
            DirectoryScope.OfLogin(user.Value),
            session => session.RunAsync(
                "UPDATE complaint_hold SET is_held = 0, changed = $2 WHERE account = $1 AND is_held = 1", user.Value,
                now.ToUnixTimeMilliseconds()),
            rows => rows > 0 ? ChangeNotice.Of(user, Topics.Mail) : default,
            cancellationToken).ConfigureAwait(false) > 0;

    /// <param name="tenant">Null for all tenants.</param>
    public ValueTask<ImmutableArray<ComplaintSum>> ListAsync(
        TenantId? tenant, long after, int limit, DateTimeOffset now, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                Sums,
                static row => new ComplaintSum(
                    row.Number(0), row.Text(1), row.Text(2), row.Number(3), row.Number(4), row.Number(5) != 0),
                now.AddDays(-1).ToUnixTimeMilliseconds(), after, (long)limit, tenant?.Value ?? 0),
            cancellationToken);

    /// <inheritdoc cref="ReportStore.ExpireAsync"/>
    public async Task<bool> ExpireAsync(DateTimeOffset before, CancellationToken cancellationToken) =>
        await engine.WriteAsync(
            async session => await ExpireAsync(session, "complaint", before).ConfigureAwait(false)
                + await ExpireAsync(session, "further_complaint", before).ConfigureAwait(false),
            cancellationToken).ConfigureAwait(false) > 0;

    private static ValueTask<int> ExpireAsync(ISqlSession session, string table, DateTimeOffset before) =>
        session.RunAsync(
            $"DELETE FROM {table} WHERE (account, body, complainant) IN "
            + $"(SELECT account, body, complainant FROM {table} WHERE received < $1 ORDER BY received LIMIT 1000)",
            before.ToUnixTimeMilliseconds());
}
