using System.Collections.Immutable;
using MailCluster.Shared.Cluster;
using MailCluster.Storage.Stores.Access;
using Npgsql;

namespace MailCluster.Storage.Postgres.Cluster;

/// <summary>Runs the statements of one membership change inside its transaction.</summary>
internal readonly struct ClusterChange(NpgsqlConnection connection, CancellationToken cancellationToken)
{
    /// <summary>
    /// Takes the locks in one round trip. They are separate statements so that the second one's snapshot is taken after
    /// the node lock is granted.
    /// </summary>
    public async ValueTask BeginAsync(NodeId? locked, bool isSynchronous)
    {
        await using var batch = new NpgsqlBatch(connection);
        if (!isSynchronous)
        {
            batch.BatchCommands.Add(new(ClusterSql.CommitAtOnce));
        }

        if (locked is { } node)
        {
            batch.BatchCommands.Add(new(ClusterSql.LockNode) { Parameters = { new() { Value = node.Value } } });
        }

        batch.BatchCommands.Add(new(ClusterSql.Rise));
        _ = await batch.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
    }

    public ValueTask<int> RunAsync(string sql, params object[] values) =>
        Sql.RunAsync(connection, sql, cancellationToken, values);

    /// <summary>Like <see cref="RunAsync"/>, and writes the pending audit entries if a row was changed.</summary>
    public ValueTask<int> RunAuditedAsync(string sql, object[] values) =>
        AuditScope.Join(session => session.RunAsync(sql, values), TimeProvider.System)(
            new PostgresQueries(connection, cancellationToken));

    public ValueTask<bool> AskAsync(string sql, params object[] values) =>
        Sql.ScalarAsync<bool>(connection, sql, cancellationToken, values);

    public ValueTask<T?> FindAsync<T>(string sql, Func<NpgsqlDataReader, T> read, params object[] values)
        where T : class => Sql.FindAsync(connection, sql, read, cancellationToken, values);

    public ValueTask<ImmutableArray<T>> ListAsync<T>(
        string sql, Func<NpgsqlDataReader, T> read, params object[] values) =>
        Sql.ListAsync(connection, sql, read, cancellationToken, values);
}
