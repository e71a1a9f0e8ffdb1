using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores;

/// <summary>
/// Finds the mailboxes that may hold expired messages, starting from the accounts, domains and tenants that set a
/// retention. Its cost follows the number of those mailboxes, not the size of the installation.
/// </summary>
/// <param name="limit">The number of rows per read, and roughly the number that is examined for each page.</param>
internal sealed class RetentionSearch(ISqlEngine engine, DateTimeOffset now, int limit)
{
    // Each query lists at most $2 rows after the key $1.
    internal const string Accounts =
        $"SELECT a.id, a.retention_days, {Oldest} FROM account a "
        + "WHERE a.retention_days > 0 AND a.removed IS NULL AND a.id > $1 ORDER BY a.id LIMIT $2";

    // An account with a setting of its own is not covered by the domain's.
    internal const string AccountsOfDomain =
        $"SELECT a.id, CASE WHEN a.retention_days IS NULL THEN $4 ELSE 0 END, {Oldest}, a.folded FROM account a "
        + "WHERE a.domain = $3 AND a.folded > $1 ORDER BY a.folded LIMIT $2";

    private const string Domains =
        "SELECT id, retention_days FROM domain WHERE retention_days > 0 AND id > $1 ORDER BY id LIMIT $2";

    private const string Tenants =
        "SELECT id, retention_days FROM tenant WHERE retention_days > 0 AND id > $1 ORDER BY id LIMIT $2";

    private const string DomainsOfTenant =
        "SELECT id, CAST($4 AS bigint) FROM domain WHERE tenant = $3 AND retention_days IS NULL AND id > $1 "
        + "ORDER BY id LIMIT $2";

    private const string Oldest = "(SELECT f.oldest FROM folder f WHERE f.mailbox = a.id AND f.id = 1)";

    public async IAsyncEnumerable<ImmutableArray<RetentionCandidate>> RunAsync(
        [EnumeratorCancellation] CancellationToken stop)
    {
        var page = ImmutableArray.CreateBuilder<RetentionCandidate>();
        var visited = 0;
        await foreach (var candidate in MailboxesAsync(stop).ConfigureAwait(false))
        {
            if (candidate is not null)
            {
                page.Add(candidate);
            }

            if (++visited % limit == 0)
            {
                yield return page.DrainToImmutable();
            }
        }

        if (page.Count > 0)
        {
            yield return page.DrainToImmutable();
        }
    }

    /// <summary>Yields an item for each mailbox that is visited: null if nothing in it has expired.</summary>
    private async IAsyncEnumerable<RetentionCandidate?> MailboxesAsync([EnumeratorCancellation] CancellationToken stop)
    {
        await foreach (var account in RowsAsync(Accounts, 0L, row => (row.Number(0), Candidate(row)), [], stop)
            .ConfigureAwait(false))
        {
            yield return account;
        }

        await foreach (var (domain, days) in DomainsAsync(stop).ConfigureAwait(false))
        {
            await foreach (var account in RowsAsync(
                AccountsOfDomain, "", row => (row.Text(3), Candidate(row)), [domain, days], stop).ConfigureAwait(false))
            {
                yield return account;
            }
        }
    }

    /// <summary>Yields the domains that set a retention or inherit one.</summary>
    private async IAsyncEnumerable<(long Id, long Days)> DomainsAsync([EnumeratorCancellation] CancellationToken stop)
    {
        await foreach (var domain in RowsAsync(Domains, 0L, Level, [], stop).ConfigureAwait(false))
        {
            yield return domain;
        }

        await foreach (var (tenant, days) in RowsAsync(Tenants, 0L, Level, [], stop).ConfigureAwait(false))
        {
            await foreach (var domain in RowsAsync(DomainsOfTenant, 0L, Level, [tenant, days], stop)
                .ConfigureAwait(false))
            {
                yield return domain;
            }
        }
    }

    private static (long Key, (long Id, long Days) Item) Level(ISqlRow row) =>
        (row.Number(0), (row.Number(0), row.Number(1)));

    private RetentionCandidate? Candidate(ISqlRow row) => RetentionReads.Candidate(row, now);

    /// <param name="values">The parameters from $3 on.</param>
    private async IAsyncEnumerable<TItem> RowsAsync<TKey, TItem>(
        string sql, TKey after, Func<ISqlRow, (TKey Key, TItem Item)> read, object[] values,
        [EnumeratorCancellation] CancellationToken stop)
    {
        ImmutableArray<(TKey Key, TItem Item)> rows;
        do
        {
            object?[] all = [after, limit, .. values];
            rows = await engine.ReadAsync(session => session.ListAsync(sql, read, all), stop).ConfigureAwait(false);
            foreach (var row in rows)
            {
                after = row.Key;
                yield return row.Item;
            }
        }
        while (rows.Length == limit);
    }
}
