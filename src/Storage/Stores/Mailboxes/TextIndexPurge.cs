using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Jobs;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>
/// Deletes the full-text index of tenants who have turned it off, in small transactions. The
/// remaining rows show what is left to do, so any node can finish what another began.
/// </summary>
internal sealed class TextIndexPurge(ISqlEngine engine)
{
    /// <summary>The number of mailboxes or messages that one statement examines.</summary>
    internal const int PageRows = 1000;

    private const long TextsPerWrite = 256;

    private const string TenantsWithoutIndex =
        "SELECT id FROM tenant WHERE search_index = 0 AND id >= $1 ORDER BY id LIMIT 2";

    // This is null if account "a" has nothing in the index. Each min() costs one primary key lookup.
    private const string FirstEntry =
        "coalesce((SELECT min(body) FROM indexed_text WHERE mailbox = a.id), "
        + "(SELECT min(id) FROM text_segment WHERE mailbox = a.id))";

    private const string Mailboxes =
        $"SELECT a.id, {FirstEntry} FROM account a WHERE a.tenant = $3 AND a.id > $1 ORDER BY a.id LIMIT $2";

    // Nodes of older versions store search signatures in the message cache instead of using the index.
    private const string IsSignature = "kind IN (6, 9, 12)";

    // The second column is null where the message has no signature.
    private const string Messages =
        $"SELECT m.number, (SELECT max(kind) FROM message_cache WHERE body = m.body AND {IsSignature}) FROM message m "
        + "WHERE m.mailbox = $3 AND m.number > $1 ORDER BY m.number LIMIT $2";

    private const string ForgetSignatures =
        $"DELETE FROM message_cache WHERE {IsSignature} "
        + "AND body IN (SELECT body FROM message WHERE mailbox = $1 AND number BETWEEN $2 AND $3)";

    private static readonly TimeSpan SweepPause = TimeSpan.FromSeconds(1);

    /// <summary>The tenants that the last complete sweep has purged.</summary>
    private HashSet<long> _swept = [];

    private HashSet<long> _sweeping = [];

    /// <summary>Purges the index of a tenant, including that of its removed users.</summary>
    public async Task RunAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        for ((long Tenant, long After)? next = (tenant.Value, 0); next is { } from;)
        {
            next = await PurgePageAsync(from.Tenant, from.After, withSignatures: true, cancellationToken)
                .ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Finishes interrupted purges, for one page of mailboxes. If there is nothing to do, it writes nothing.
    /// </summary>
    /// <param name="position">The tenant and the last mailbox, separated by a space.</param>
    public async Task<JobStep> SweepBatchAsync(string position, CancellationToken cancellationToken)
    {
        var (from, after) = position.Split(' ') is [var first, var second]
            ? (long.Parse(first, CultureInfo.InvariantCulture), long.Parse(second, CultureInfo.InvariantCulture))
            : default;
        var tenants = await engine.ReadAsync(
            session => session.NumbersAsync(TenantsWithoutIndex, Math.Abs(from)), cancellationToken)
            .ConfigureAwait(false);
        if (tenants is [var tenant, ..])
        {
            (from, after) = tenant == Math.Abs(from) ? (from, after) : (tenant, 0);
            _sweeping.Add(tenant);

            // Finding signatures means reading every message row, so it is done only once per tenant.
            var rest = await PurgePageAsync(from, after, !_swept.Contains(tenant), cancellationToken)
                .ConfigureAwait(false);
            if (rest is not null || tenants.Length > 1)
            {
                (from, after) = rest ?? (tenants[1], 0);
                return JobStep.More(FormattableString.Invariant($"{from} {after}"), SweepPause);
            }
        }

        (_swept, _sweeping) = (_sweeping, []);
        return JobStep.Done;
    }

    /// <returns>Where the next page starts, or null at the end of the tenant.</returns>
    private async Task<(long Tenant, long After)?> PurgePageAsync(
        long tenant, long after, bool withSignatures, CancellationToken stop)
    {
        // Removed users are stored under the negated tenant id, and removed messages under the negated mailbox id.
        var mailboxes = await ListAsync(Mailboxes, after, tenant, stop).ConfigureAwait(false);
        foreach (var (mailbox, hasTexts) in mailboxes)
        {
            for (var isMore = hasTexts; isMore;)
            {
                isMore = await engine.WriteAsync(session => ForgetSomeTextsAsync(session, mailbox), stop)
                    .ConfigureAwait(false);
            }

            if (withSignatures)
            {
                await ForgetSignaturesAsync(mailbox, stop).ConfigureAwait(false);
                await ForgetSignaturesAsync(-mailbox, stop).ConfigureAwait(false);
            }
        }

        return mailboxes.Length == PageRows ? (tenant, mailboxes[^1].Key)
            : tenant > 0 ? await PurgePageAsync(-tenant, 0, withSignatures, stop).ConfigureAwait(false)
            : null;
    }

    /// <summary>
    /// Returns true if rows are left. Deleting no rows does not prove the opposite, because another node may have
    /// deleted the same ones.
    /// </summary>
    private static async ValueTask<bool> ForgetSomeTextsAsync(ISqlSession session, long mailbox)
    {
        foreach (var table in OwnedTables.TextIndex)
        {
            _ = await session.RunAsync(table.DeleteBatch, mailbox, TextsPerWrite).ConfigureAwait(false);
            var first = $"SELECT min({table.Key}) FROM {table.Name} WHERE mailbox = $1";
            if (await session.NumberAsync(first, mailbox).ConfigureAwait(false) is not null)
            {
                return true;
            }
        }

        return false;
    }

    private async Task ForgetSignaturesAsync(long mailbox, CancellationToken stop)
    {
        for (long? next = 0; next is { } after;)
        {
            var messages = await ListAsync(Messages, after, mailbox, stop).ConfigureAwait(false);
            next = messages.Length == PageRows ? messages[^1].Key : null;
            if (messages.Any(static message => message.HasRows))
            {
                _ = await engine.WriteAsync(
                    session => session.RunAsync(ForgetSignatures, mailbox, messages[0].Key, messages[^1].Key), stop)
                    .ConfigureAwait(false);
            }
        }
    }

    /// <param name="sql">
    /// Lists at most $2 keys after the key $1, each with a second column that is null where there is nothing to remove.
    /// </param>
    /// <param name="owner">The parameter $3.</param>
    private ValueTask<ImmutableArray<(long Key, bool HasRows)>> ListAsync(
        string sql, long after, long owner, CancellationToken stop) => engine.ReadAsync(
        session => session.ListAsync(sql, static row => (row.Number(0), !row.IsNull(1)), after, (long)PageRows, owner),
        stop);
}
