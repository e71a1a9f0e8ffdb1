namespace MailCluster.Storage.Stores;

/// <summary>
/// Statements of what waits for hosts elsewhere, for both engines (<see cref="ISqlSession"/>). Numbers of marks are
/// those of <see cref="Actors.Storage.SpoolMarks"/>; they and the end of time stand as the partial indexes have them,
/// or those would not be used (Migrations/Sqlite/0012_outbound.sql).
/// </summary>
internal static class OutboundSql
{
    /// <summary>Why a unit is refused that its user's limit stands against.</summary>
    public const string OverLimit = "more recipients than its user may send to";

    /// <summary>Neither held nor given up.</summary>
    private const string Active = "NOT local AND (marks & 12) = 0 AND next_attempt < 253402300799999";

    /// <summary>
    /// From shard $1, domain $2, tenant $3 on, at most $4. The first row of a queue in the index is the one that is
    /// due first: one seek tells of all its rows, another finds the next queue.
    /// </summary>
    /// <remarks>
    /// SQLite looks for what is greater than a row of values among all that are equal, so the next queue begins at the
    /// next tenant; and it seeks by the whole row only when its values are no columns, which have an affinity
    /// ("Datatypes In SQLite", §3.2 and §4.2): hence the sums and the empty text.
    /// </remarks>
    public const string ListQueues =
        "WITH RECURSIVE queue (place, shard, destination, tenant, next_attempt) AS ("
        + "SELECT 1, f.shard, f.destination, f.tenant, f.next_attempt FROM (SELECT * FROM spool WHERE " + Active
        + " AND (shard, destination, tenant) >= ($1, $2, $3) "
        + "ORDER BY shard, destination, tenant, next_attempt LIMIT 1) f UNION ALL "
        + "SELECT q.place + 1, s.shard, s.destination, s.tenant, s.next_attempt FROM queue q JOIN spool s "
        + "ON s.id = (SELECT n.id FROM spool n WHERE NOT n.local AND (n.marks & 12) = 0 "
        + "AND n.next_attempt < 253402300799999 "
        + "AND (n.shard, n.destination, n.tenant) >= (q.shard + 0, q.destination || '', q.tenant + 1) "
        + "ORDER BY n.shard, n.destination, n.tenant, n.next_attempt LIMIT 1) WHERE q.place < $4) "
        + "SELECT destination, tenant, next_attempt FROM queue ORDER BY place";

    public const string ListDue =
        $"SELECT {SpoolColumns.Names} FROM spool WHERE " + Active
        + " AND shard = $1 AND destination = $2 AND tenant = $3 AND next_attempt <= $4 "
        + "ORDER BY next_attempt, id LIMIT $5";

    /// <summary>The same without new rows, which are stored as due at time 0.</summary>
    public const string ListDueRetries =
        $"SELECT {SpoolColumns.Names} FROM spool WHERE " + Active
        + " AND shard = $1 AND destination = $2 AND tenant = $3 AND next_attempt > 0 AND next_attempt <= $4 "
        + "ORDER BY next_attempt, id LIMIT $5";

    /// <summary>Of domain $1 in shard $5, accepted before $2 and without the marks $3.</summary>
    public const string ListLate =
        $"SELECT {SpoolColumns.Names} FROM spool WHERE " + Active
        + " AND shard = $5 AND destination = $1 AND queued < $2 AND (marks & $3) = 0 ORDER BY queued, id LIMIT $4";

    /// <summary>The same when their senders were not told: an index knows these.</summary>
    public const string ListUntold =
        $"SELECT {SpoolColumns.Names} FROM spool WHERE NOT local AND (marks & 13) = 0 "
        + "AND next_attempt < 253402300799999 AND destination = $1 AND queued < $2 AND (marks & $3) = 0 "
        + "ORDER BY queued, id LIMIT $4";

    /// <summary>With one of the marks $1, behind the id $2; $3: of this user, empty: of anybody.</summary>
    public const string ListMarked =
        $"SELECT {SpoolColumns.Names} FROM spool WHERE (marks & $1) <> 0 AND id > $2 "
        + "AND ($3 = '' OR authenticated_user = $3) ORDER BY id LIMIT $4";

    /// <summary>The same of marks that hold a row: an index has all that this looks at.</summary>
    public const string ListHeld =
        $"SELECT {SpoolColumns.Names} FROM spool WHERE id IN (SELECT id FROM spool WHERE (marks & 12) <> 0 "
        + "AND (marks & $1) <> 0 AND id > $2 AND ($3 = '' OR authenticated_user = $3) ORDER BY id LIMIT $4) "
        + "ORDER BY id";

    /// <summary>Rows of body $1, the failed ones (mark 16) first, at most $2.</summary>
    public const string ListCopies =
        $"SELECT {SpoolColumns.Names} FROM spool WHERE body = $1 AND " + Active
        + " ORDER BY (marks & 16) DESC, next_attempt, id LIMIT $2";

    private const string Trouble =
        "SELECT domain, failures, since, next_attempt, host, answer FROM domain_trouble ";

    public const string FindTrouble = Trouble + "WHERE domain = $1";

    public const string ListTroubles = Trouble + "WHERE domain > $1 ORDER BY domain LIMIT $2";

    public const string NoteTrouble =
        "INSERT INTO domain_trouble (domain, failures, since, next_attempt, host, answer) "
        + "VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (domain) DO UPDATE SET failures = excluded.failures, "
        + "since = excluded.since, next_attempt = excluded.next_attempt, host = excluded.host, answer = excluded.answer";

    public const string ClearTrouble = "DELETE FROM domain_trouble WHERE domain = $1";

    /// <summary>Recipients of account $1 in hour $2, and in it and the 23 before.</summary>
    public const string Sent =
        "SELECT CAST(coalesce(sum(CASE WHEN hour = $2 THEN recipients ELSE 0 END), 0) AS bigint), "
        + "CAST(coalesce(sum(recipients), 0) AS bigint) FROM sent_recipients "
        + "WHERE account = $1 AND hour BETWEEN $2 - 23 AND $2";

    /// <summary>Hours before $1, at most $2; the engine adds how they are locked, and the bracket.</summary>
    public const string ForgetSent =
        "DELETE FROM sent_recipients WHERE (account, hour) IN "
        + "(SELECT account, hour FROM sent_recipients WHERE hour < $1 ORDER BY hour LIMIT $2";

    /// <summary>Those whose attempt was due before $1: nothing waits for them, or one would have been made.</summary>
    public const string ForgetTroubles =
        "DELETE FROM domain_trouble WHERE domain IN "
        + "(SELECT domain FROM domain_trouble WHERE next_attempt < $1 ORDER BY next_attempt LIMIT $2";

    /// <summary>Longer than an hour counts, since clocks of nodes differ.</summary>
    public static readonly TimeSpan SentFor = TimeSpan.FromDays(2);

    public static readonly TimeSpan TroublesFor = TimeSpan.FromDays(7);

    /// <summary>Hours since 1970, which is how they are stored.</summary>
    public static long Hour(DateTimeOffset time) => time.ToUnixTimeSeconds() / 3600;
}
