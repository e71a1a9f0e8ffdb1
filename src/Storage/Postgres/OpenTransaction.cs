using System.Globalization;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>A transaction of another session. While it is open, VACUUM cannot remove newer dead rows.</summary>
/// <param name="Age">Null if PostgreSQL hides it: the session is another role's, and ours lacks pg_monitor.</param>
/// <param name="Id">Identifies the transaction from one reading to the next.</param>
internal sealed record OpenTransaction(long Process, string User, string Application, TimeSpan? Age, string Id)
{
    // Every role may read the columns that the order and the id use. VACUUM's own transaction holds back nothing.
    private const string Oldest =
        """
        SELECT a.pid::bigint, a.usename::text, a.application_name,
            (extract(epoch FROM clock_timestamp() - a.xact_start) * 1000)::bigint, l.virtualxid
        FROM pg_stat_activity a
        JOIN pg_locks l ON l.pid = a.pid AND l.locktype = 'virtualxid' AND l.mode = 'ExclusiveLock'
        WHERE a.datname = current_database() AND a.pid <> pg_backend_pid() AND a.usename IS NOT NULL
            AND a.pid NOT IN (SELECT pid FROM pg_stat_progress_vacuum)
        ORDER BY a.xact_start NULLS FIRST, greatest(age(a.backend_xmin), age(a.backend_xid)) DESC NULLS LAST
        LIMIT 100
        """;

    /// <summary>Lists the oldest transactions of this database, after those whose age is hidden.</summary>
    /// <returns>Null if the server does not let this role read its views of sessions and locks.</returns>
    public static async ValueTask<IReadOnlyList<OpenTransaction>?> ListAsync(ISqlSession session)
    {
        try
        {
            return await session.ListAsync(Oldest, static row => new OpenTransaction(
                row.Number(0), row.Text(1), row.Text(2),
                row.IsNull(3) ? null : TimeSpan.FromMilliseconds(row.Number(3)), row.Text(4))).ConfigureAwait(false);
        }
        catch (PostgresException error) when (!PostgresErrors.EndsConnection(error))
        {
            return null;
        }
    }

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"process {Process} of user {User}{(Application.Length > 0 ? $" ({Application})" : "")}");
}
