using MailCluster.Storage.History;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// The commit tokens of one node's changes outside the commit queues, by which their loss is noticed (decision 21).
/// Each running commit has a row of its own, so that none waits for another (invariant I16).
/// </summary>
internal sealed class ChangeTokens(int node)
{
    /// <summary>Commit queues use lower lanes.</summary>
    public const int FirstLane = 1000;

    /// <summary>
    /// Returns the new token, or no row if the transaction has written nothing. A token below the known one ($3)
    /// is not raised, because that would hide the loss.
    /// </summary>
    private const string Raise =
        """
        WITH raised AS (
            INSERT INTO commit_token AS t (node, lane, token, looked)
            SELECT $1, $2, 1, 0 WHERE pg_current_xact_id_if_assigned() IS NOT NULL
            ON CONFLICT (node, lane) DO UPDATE SET token = t.token + 1 RETURNING token)
        SELECT CASE WHEN token > $3 THEN token ELSE refuse('MC005', 'The database has lost commits.') END FROM raised
        """;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, long> _durable = [];
    private readonly HashSet<int> _busy = [];

    public CommitToken[] Durable
    {
        get
        {
            lock (_gate)
            {
                return [.. _durable.Select(lane => new CommitToken(node, lane.Key, lane.Value))];
            }
        }
    }

    /// <summary>Reads the tokens that earlier runs of the node have left.</summary>
    public static async ValueTask<ChangeTokens> ReadAsync(ISqlSession session, int node)
    {
        var rows = await session.ListAsync(
            "SELECT lane::bigint, token FROM commit_token WHERE node = $1 AND lane >= $2",
            static row => (Lane: (int)row.Number(0), Token: row.Number(1)), node, FirstLane).ConfigureAwait(false);
        var tokens = new ChangeTokens(node);
        foreach (var (lane, token) in rows)
        {
            tokens._durable[lane] = token;
        }

        return tokens;
    }

    /// <param name="commit">Runs the given statement last in its transaction, and commits in one round trip.</param>
    public async ValueTask CountAsync(Func<SqlLookup, ValueTask> commit)
    {
        var (lane, token) = TakeLane();
        try
        {
            var raised = new SqlLookup<long>(Raise, static row => row.Number(0), node, lane, token);
            await commit(raised).ConfigureAwait(false);
            token = raised.Rows.FirstOrDefault(token);
        }
        finally
        {
            lock (_gate)
            {
                _durable[lane] = token;
                _ = _busy.Remove(lane);
            }
        }
    }

    /// <summary>Commits the open transaction of the connection.</summary>
    public ValueTask CommitAsync(NpgsqlConnection connection) => CountAsync(async raised =>
    {
        await using var batch = new NpgsqlBatch(connection).With(raised.Sql, raised.Values).With("COMMIT");
        await using var rows = await batch.ExecuteReaderAsync().ConfigureAwait(false);
        if (await rows.ReadAsync().ConfigureAwait(false))
        {
            raised.Add(new PostgresRow(rows));
        }

        _ = await rows.NextResultAsync().ConfigureAwait(false);
    });

    private (int Lane, long Token) TakeLane()
    {
        lock (_gate)
        {
            var lane = FirstLane;
            while (!_busy.Add(lane))
            {
                lane++;
            }

            return (lane, _durable.GetValueOrDefault(lane));
        }
    }
}
