using System.Data;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Runs queries with generic plans. By default, PostgreSQL plans a prepared statement anew for as long as its values
/// promise a cheaper plan, which they always do for a partitioned table. Planning then costs more than the read.
/// </summary>
internal static class LookupBatch
{
    // A batch is one implicit transaction, and these settings end with it. As in CommitConnection, a plan may be made
    // while the tables are empty, when the planner would prefer to scan them.
    private const string Settings =
        "SELECT set_config('plan_cache_mode', 'force_generic_plan', true), set_config('enable_seqscan', 'off', true), "
        + "set_config('enable_hashjoin', 'off', true), set_config('enable_mergejoin', 'off', true), "
        + "set_config('jit', 'off', true)";

    /// <summary>Returns a batch whose first result is that of the settings.</summary>
    public static NpgsqlBatch Create(NpgsqlConnection connection) =>
        new(connection) { BatchCommands = { new(Settings) } };

    /// <param name="values">As for <see cref="Sql.Of"/>.</param>
    public static NpgsqlBatch With(this NpgsqlBatch batch, string sql, params ReadOnlySpan<object?> values)
    {
        var command = new NpgsqlBatchCommand(sql);
        Sql.Bind(command.Parameters, values);
        batch.BatchCommands.Add(command);
        return batch;
    }

    /// <summary>Returns a reader at the first query's result. Its columns must be read in order.</summary>
    public static async ValueTask<NpgsqlDataReader> StreamAsync(
        this NpgsqlBatch batch, CancellationToken cancellationToken)
    {
        var rows = await batch.ExecuteReaderAsync(CommandBehavior.SequentialAccess, cancellationToken)
            .ConfigureAwait(false);
        try
        {
            _ = await rows.NextResultAsync(cancellationToken).ConfigureAwait(false);
            return rows;
        }
        catch
        {
            await rows.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
