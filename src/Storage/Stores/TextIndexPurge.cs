using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores;

/// <summary>
/// Deletes the full-text index of tenants who have turned it off, in small transactions. No progress is stored. The
/// remaining rows show what is left to do, so any node can finish what another began.
/// </summary>
internal sealed class TextIndexPurge(ISqlEngine engine)
{
    /// <summary>The number of tenants, mailboxes or messages that one statement examines.</summary>
    internal const int PageRows = 1000;

    private const long TextsPerWrite = 256;

    private const string TenantsWithoutIndex =
        "SELECT id, id FROM tenant WHERE search_index = 0 AND id > $1 ORDER BY id LIMIT $2";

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

    /// <summary>The tenants that the last complete sweep has purged.</summary>
    private ImmutableHashSet<long> _swept = [];

    /// <summary>Purges the index of a tenant, including that of its removed users.</summary>
    public Task RunAsync(TenantId tenant, CancellationToken cancellationToken) =>
        PurgeAsync(tenant.Value, withSignatures: true, cancellationToken);

    /// <summary>
    /// Finishes interrupted purges. If there is nothing to do, it writes nothing and only reads the list of tenants
    /// without an index and their mailboxes.
    /// </summary>
    public async Task SweepAsync(CancellationToken cancellationToken)
    {
        var swept = ImmutableHashSet.CreateBuilder<long>();
        await foreach (var tenants in PagesAsync(TenantsWithoutIndex, [], cancellationToken).ConfigureAwait(false))
        {
            foreach (var (tenant, _) in tenants)
            {
                // Finding signatures means reading every message row, so a node does it only once per tenant.
                await PurgeAsync(tenant, !_swept.Contains(tenant), cancellationToken).ConfigureAwait(false);
                swept.Add(tenant);
            }
        }

        _swept = swept.ToImmutable();
    }

    private async Task PurgeAsync(long tenant, bool withSignatures, CancellationToken stop)
    {
        // Removed users are stored under the negated tenant id, and removed messages under the negated mailbox id.
        foreach (var number in (long[])[tenant, -tenant])
        {
            await foreach (var mailboxes in PagesAsync(Mailboxes, [number], stop).ConfigureAwait(false))
            {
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
            }
        }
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
        await foreach (var messages in PagesAsync(Messages, [mailbox], stop).ConfigureAwait(false))
        {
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
    /// <param name="values">The parameters from $3 on.</param>
    private async IAsyncEnumerable<ImmutableArray<(long Key, bool HasRows)>> PagesAsync(
        string sql, object[] values, [EnumeratorCancellation] CancellationToken stop)
    {
        for (var after = 0L; ;)
        {
            object[] all = [after, (long)PageRows, .. values];
            var page = await engine.ReadAsync(
                session => session.ListAsync(sql, static row => (Key: row.Number(0), !row.IsNull(1)), all), stop)
                .ConfigureAwait(false);
            yield return page;
            if (page.Length < PageRows)
            {
                yield break;
            }

            after = page[^1].Key;
        }
    }
}
