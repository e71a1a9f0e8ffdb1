using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Storage.Postgres.Cluster;

/// <param name="Sessions">The number of IMAP sessions, or null if the node should get no more.</param>
/// <param name="SourceAddresses">The addresses of source pools that the node has, separated by spaces.</param>
/// <param name="PoolsDigest">Identifies the addresses that the node has tried. Null if it sends no mail.</param>
internal sealed record NodeReport(int? Sessions, string SourceAddresses, string? PoolsDigest);

/// <param name="Report">Null until this incarnation has written one.</param>
internal sealed record ReportedNode(string Name, NodePeer Peer, NodeState State, NodeReport? Report);

/// <summary>Keeps in each node's lease row what the others need to know regularly (decision 51).</summary>
internal sealed class NodeReports(ReadPool pool, Func<NodePeer> self)
{
    /// <summary>
    /// It must not delay a renewal, so it is a single statement that does not wait for the disk; see
    /// <see cref="ClusterSql.CommitAtOnce"/>. The CASE keeps a long list from being stored again.
    /// </summary>
    private const string Write = """
        UPDATE node SET reported_by = $2, sessions = $3::integer, pools_digest = $5::text,
            source_addresses = CASE WHEN source_addresses = $4 THEN source_addresses ELSE $4 END
        WHERE id = $1 AND incarnation = $2
        AND (reported_by, sessions, source_addresses, pools_digest) IS DISTINCT FROM ($2, $3::integer, $4, $5::text)
        RETURNING set_config('synchronous_commit', 'off', true)
        """;

    private static readonly SqlQuery<ReportedNode> Others = SqlQuery.Select(
        $"""
        FROM node WHERE id <> $1 AND state IN ({NodeState.Up:D}, {NodeState.Draining:D})
        AND lease_until > clock_timestamp() ORDER BY id
        """,
        Declare);

    /// <summary>Call it regularly, because a crash of the database can lose the last report.</summary>
    public async Task WriteAsync(NodeReport report, CancellationToken cancellationToken)
    {
        var node = self();
        object?[] values =
            [node.Id.Value, node.Incarnation.Value, report.Sessions, report.SourceAddresses, report.PoolsDigest];

        // The pool's WriteAsync would begin a transaction, in which a paused node would keep its row locked.
        _ = await pool.ReadAsync(
            static (connection, all, stop) => Sql.RunAsync(connection, Write, stop, all), values, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Lists the other nodes that are up or draining, and have a lease.</summary>
    public ValueTask<ImmutableArray<ReportedNode>> ListOthersAsync(CancellationToken cancellationToken) =>
        pool.ReadAsync(
            static (connection, id, stop) => new PostgresQueries(connection, stop).ListAsync(Others, id),
            self().Id.Value, cancellationToken);

    private static Func<ISqlRow, ReportedNode> Declare(SqlFields fields)
    {
        var name = fields.Text("name");
        var id = fields.Number("id");
        var incarnation = fields.Number("incarnation");
        var state = fields.Number("state");
        var hasReport = fields.Flag("(reported_by = incarnation)::integer");
        var sessions = fields.NumberOrNull("sessions");
        var addresses = fields.Text("source_addresses");
        var digest = fields.TextOrNull("pools_digest");
        return row => new(
            name(row), new(new((int)id(row)), new(incarnation(row))), (NodeState)state(row),
            hasReport(row) ? new((int?)sessions(row), addresses(row), digest(row)) : null);
    }
}
