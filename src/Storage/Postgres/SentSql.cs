using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Counts recipients against sending limits, exactly and without a lock that other commits wait for (decision 74). A
/// transaction announces its recipients, then reads the announcements of the others, and then the committed counts. So
/// the last one to announce misses nothing. Each step is a statement of its own, to get a new snapshot.
/// </summary>
internal static class SentSql
{
    /// <summary>Each counter takes two entries of the server's lock table, which has 64 per connection.</summary>
    public const int CountersMax = 128;

    /// <summary>Unlike a row, a lock is visible before the commit. The second lock's key holds the number.</summary>
    public const string Announce = $"""
        SELECT pg_advisory_xact_lock_shared(id), pg_advisory_xact_lock_shared({LockClass}, recipients::int)
        FROM unnest($1::bigint[], $2::bigint[]) u (id, recipients)
        """;

    /// <summary>
    /// Notes for each counter what other transactions have announced, or -1 if none uses it. The attempt to lock it
    /// exclusively finds that out, so that pg_locks is read only when commits overlap.
    /// </summary>
    public const string ReadAnnounced = $"""
        WITH others AS MATERIALIZED (
            SELECT classid, objid FROM pg_locks
            WHERE locktype = 'advisory' AND objsubid = {LockWithTwoKeys} AND pid <> pg_backend_pid()
                AND database = (SELECT oid FROM pg_database WHERE datname = current_database()))
        SELECT set_config('mailcluster.announced', array_agg(
            CASE WHEN pg_try_advisory_lock(id) THEN -pg_advisory_unlock(id)::int
                ELSE (SELECT coalesce(sum(objid::bigint), 0) FROM others WHERE classid = {LockClass}::oid) END
            ORDER BY place)::text, true)
        FROM unnest($1::bigint[]) WITH ORDINALITY u (id, place)
        """;

    /// <summary>Overlapping commits write rows of their own; see <see cref="OutboundSql.HourOfRow"/>.</summary>
    public const string Count = $"""
        WITH u AS (
            SELECT * FROM unnest($1::bigint[], $2::bigint[], $3::bigint[], $4::bigint[], $5::bigint[],
                current_setting('mailcluster.announced')::bigint[]) u (id, now, added, hour_most, day_most, announced)),
        counted AS (
            INSERT INTO sent_recipients AS s (account, hour, recipients)
            SELECT id, CASE WHEN announced < 0 THEN now ELSE (now << 32) + pg_backend_pid() END, added
            FROM u ORDER BY id
            ON CONFLICT (account, hour) DO UPDATE SET recipients = s.recipients + EXCLUDED.recipients)
        SELECT CASE
            WHEN bool_or(room < 0) THEN refuse('{PostgresErrors.RowsDiffer}', '{OutboundSql.OverLimit}')
            WHEN bool_or(room < announced) THEN refuse('{PostgresErrors.CountsUndecided}',
                string_agg(id::text, ' ') FILTER (WHERE room < announced)) END
        FROM u CROSS JOIN LATERAL (
            SELECT least(
                hour_most - coalesce(sum(recipients) FILTER (WHERE {OutboundSql.HourOfRow} = now), 0),
                day_most - coalesce(sum(recipients), 0)) AS room
            FROM sent_recipients
            WHERE account = id AND hour >= {FirstHourOfDay}
                AND {OutboundSql.HourOfRow} BETWEEN {FirstHourOfDay} AND now) b
        """;

    /// <summary>The daily limit counts the current hour and the 23 before it.</summary>
    private const string FirstHourOfDay = "now - 23";

    /// <summary>The value of pg_locks.objsubid for an advisory lock that has two keys.</summary>
    private const string LockWithTwoKeys = "2";

    /// <summary>No other lock has a negative class. Two counters of one class cause at most a needless retry.</summary>
    private const string LockClass = "(-1 - abs(id % 2147483647))::int";
}
