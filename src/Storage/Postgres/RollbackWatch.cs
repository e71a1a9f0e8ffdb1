using MailCluster.Storage.History;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Looks for lost commits about once a second and after each reconnect, and shares the finding through the table
/// store_rollback. While that table has a row, the database refuses the commits of every node (invariant I4).
/// </summary>
/// <param name="ownTokens">Returns the durable commits of this node.</param>
internal sealed class RollbackWatch(Availability availability, Func<IEnumerable<CommitToken>> ownTokens)
{
    public const string ReadFinding = "SELECT finding FROM store_rollback";

    private const string Read =
        $"SELECT ({StoreHistory.CurrentQuery}), ({ReadFinding}), current_setting('synchronous_standby_names'), "
        + "coalesce(node, 0)::bigint, coalesce(lane, 0)::bigint, coalesce(token, 0) "
        + "FROM (VALUES (1)) one LEFT JOIN commit_token ON true";

    // A node that was paused during an accepted restore has lost commits too, but must not stop the new history.
    private const string Record =
        $"INSERT INTO store_rollback (id, finding) SELECT 1, $2 WHERE ({StoreHistory.CurrentQuery}) = $1 "
        + "ON CONFLICT DO NOTHING";

    private readonly CommitWitness _witness = new();
    private string? _history;

    /// <summary>Stops all nodes. It does nothing if the history is no longer the current one.</summary>
    public static ValueTask<int> RecordAsync(ISqlSession session, string history, string finding) =>
        session.RunAsync(Record, history, finding);

    public async Task CheckAsync(ISqlSession session)
    {
        _witness.Remember(ownTokens());
        var rows = await session.ListAsync(
            Read,
            static row => (
                History: row.Text(0), Finding: row.IsNull(1) ? null : row.Text(1), Standbys: row.Text(2),
                Token: new CommitToken(row.Number(3), row.Number(4), row.Number(5)))).ConfigureAwait(false);
        CommitToken[] tokens = [.. rows.Select(static row => row.Token)];
        _history ??= rows[0].History;
        if (rows[0].Finding is { } recorded)
        {
            availability.ReportRollback(recorded);
        }
        else if (_witness.FindLoss(tokens) is { } loss)
        {
            _ = await RecordAsync(session, _history, loss).ConfigureAwait(false);
            availability.ReportRollback(loss);
        }
        else if (rows[0].Standbys.Length == 0)
        {
            // With a synchronous standby, a peer's commit whose wait was cancelled is visible without having been
            // replicated or acknowledged. Losing such a commit is no reason to stop.
            _witness.Remember(tokens);
        }
    }
}
