using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Filters;

/// <summary>Finds the users who are due a digest of their quarantine.</summary>
internal sealed class QuarantineDigestStore(ISqlEngine engine)
{
    private const string Due =
        "SELECT a.id, coalesce(g.sent, 0) FROM account a "
        + "JOIN tenant_quarantine t ON t.tenant = a.tenant AND t.has_digest = 1 AND t.for_users = 1 "
        + "LEFT JOIN quarantine_digest g ON g.mailbox = a.id WHERE a.id = ANY ($1) AND coalesce(g.sent, 0) <= $2";

    public async ValueTask<bool> IsUsedAsync(CancellationToken cancellationToken) => await engine.ReadAsync(
        static session => session.NumberAsync("SELECT tenant FROM tenant_quarantine WHERE has_digest = 1 LIMIT 1"),
        cancellationToken).ConfigureAwait(false) is not null;

    /// <summary>Lists the mailboxes that have entries, in ascending order.</summary>
    public ValueTask<ImmutableArray<long>> ListMailboxesAsync(
        long after, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.NumbersAsync(
            "SELECT DISTINCT mailbox FROM quarantine WHERE mailbox > $1 ORDER BY mailbox LIMIT $2", after, (long)limit),
        cancellationToken);

    /// <summary>Returns those of the mailboxes that get digests, and have had none since a time.</summary>
    public ValueTask<ImmutableArray<(MailboxId Mailbox, DateTimeOffset Sent)>> FilterAsync(
        ImmutableArray<long> mailboxes, DateTimeOffset since, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            Due, static row => (new MailboxId(row.Number(0)), row.Time(1)), mailboxes.ToArray(),
            since.ToUnixTimeMilliseconds()),
        cancellationToken);

    public Task SetSentAsync(MailboxId mailbox, DateTimeOffset time, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            session => session.RunAsync(
                "INSERT INTO quarantine_digest (mailbox, sent) SELECT id, $2 FROM account WHERE id = $1 "
                + "ON CONFLICT (mailbox) DO UPDATE SET sent = excluded.sent",
                mailbox.Value, time.ToUnixTimeMilliseconds()),
            cancellationToken);
}
