using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Postgres.Cluster;
using static MailCluster.Storage.Postgres.PostgresErrors;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// The statements of a batch, in execution order. Each one checks its own preconditions by counting the rows that it
/// wrote. An unexpected count aborts the transaction on the server, through our function refuse(code, message), so a
/// batch needs only one round trip. Most parameters are arrays with one element for each row; see
/// <see cref="CommitColumns"/> and <see cref="CommitStatements"/>.
/// </summary>
internal static class CommitSql
{
    /// <summary>The first key of a node's advisory lock. The second key is the node's id.</summary>
    public const string NodeLocks = "1296651591";

    // A node that takes over holds this lock exclusively, and so waits for the last commit of the old owner. The check
    // is a separate statement so that its snapshot is taken after the lock is granted. All other locks get a short
    // timeout of 100 ms, because many tenants share the transaction; see BlockedWrites.
    public const string Lock =
        $"SELECT pg_advisory_xact_lock_shared({NodeLocks}, $1), set_config('lock_timeout', '100', true)";

    // Refuses the transaction if this node is down or replaced, or has lost a shard or its epoch (invariant I3).
    public const string Check = $"""
        SELECT CASE
            WHEN NOT EXISTS (SELECT FROM node WHERE id = $1 AND incarnation = $2 AND state <> {NodeStateSql.Down})
                THEN refuse('{NodeLost}', 'another node has replaced this one')
            WHEN lost IS NOT NULL THEN refuse('{ShardsLost}', lost) END
        FROM (
            SELECT string_agg(g.cell || '/' || g.number, ' ') AS lost
            FROM (SELECT unnest($3::int[]) AS cell, unnest($4::int[]) AS number, unnest($5::bigint[]) AS epoch) g
            LEFT JOIN shard s ON s.cell = g.cell AND s.number = g.number
            WHERE s.epoch IS DISTINCT FROM g.epoch OR s.owner IS DISTINCT FROM $1
                OR s.incarnation IS DISTINCT FROM $2) judged
        """;

    /// <summary>Counts new chunks in the table "staged", which lists the staged bodies until their commit.</summary>
    /// <remarks>
    /// $1 to $3 list the chunks, and $4 is the time. "u" sums them up for each body. "first" inserts the row of a body
    /// that begins here. "more" adds to the row of a body whose earlier chunks are all there and full. The transaction
    /// is refused if a body fits neither case.
    /// </remarks>
    public static readonly string Stage = string.Create(CultureInfo.InvariantCulture, $"""
        WITH u AS (
            SELECT body, min(sequence) AS sequence, count(*) AS chunks, sum(octets) AS octets
            FROM unnest($1::bigint[], $2::int[], $3::int[]) AS c (body, sequence, octets) GROUP BY body),
        first AS (
            INSERT INTO staged (body, chunks, octets, since)
            SELECT body, chunks, octets, $4 FROM u WHERE sequence = 1 RETURNING 1),
        more AS (
            UPDATE staged s SET chunks = s.chunks + u.chunks, octets = s.octets + u.octets, since = $4 FROM u
            WHERE s.body = u.body AND u.sequence > 1 AND s.chunks = u.sequence - 1
                AND s.octets = (u.sequence - 1) * {BodyLayout.ChunkOctets}::bigint RETURNING 1)
        SELECT CASE WHEN (SELECT count(*) FROM first) + (SELECT count(*) FROM more) <> (SELECT count(*) FROM u)
            THEN refuse('{RowsDiffer}', 'a staged chunk does not follow the one before it') END
        """);

    public const string InsertChunks = """
        INSERT INTO body_chunk (body, sequence, octets)
        SELECT unnest($1::bigint[]), unnest($2::int[]), unnest($3::bytea[])
        """;

    /// <summary>The state of a name in loose_object that no body has taken, and that has not been released.</summary>
    private const string NameIsUsable = "0";

    /// <summary>Turns the staged bodies whose last chunk has arrived into rows of the table "body".</summary>
    /// <remarks>
    /// $1 to $4 list the bodies with their expected chunks, their staged bytes and their heads. "gone" deletes the
    /// staged rows that match. "taken" takes the object name of each body that has one (see LooseObjects), and "made"
    /// inserts the bodies. The transaction is refused if a staged row or an object name is missing.
    /// </remarks>
    public static readonly string MakeLive = string.Create(CultureInfo.InvariantCulture, $"""
        WITH gone AS (
            DELETE FROM staged s
            USING (SELECT unnest($1::bigint[]) AS body, unnest($2::int[]) AS chunks,
                unnest($3::bigint[]) AS octets, unnest($4::bytea[]) AS head) u
            WHERE s.body = u.body AND s.chunks = u.chunks AND s.octets = u.octets
            RETURNING u.body, u.octets + length(u.head) AS octets,
                CASE WHEN s.sealed IS NULL THEN u.chunks ELSE {BodyRows.Sealed} END AS chunks,
                coalesce(s.sealed, u.head) AS head, s.object),
        taken AS (
            DELETE FROM loose_object WHERE name = ANY (ARRAY(SELECT object FROM gone WHERE object IS NOT NULL))
                AND state + 0 = {NameIsUsable} RETURNING 1),
        made AS (INSERT INTO body (id, octets, chunks, head, object) SELECT * FROM gone)
        SELECT CASE WHEN count(*) <> cardinality($1) OR count(object) <> (SELECT count(*) FROM taken)
            THEN refuse('{RowsDiffer}', 'some staged chunks of a message body are missing') END FROM gone
        """);

    public const string InsertBodies = """
        INSERT INTO body (id, octets, chunks, head)
        SELECT unnest($1::bigint[]), unnest($2::bigint[]), unnest($3::int[]), unnest($4::bytea[])
        """;

    public const string InsertTails = """
        INSERT INTO body_tail (body, source, added)
        SELECT unnest($1::bigint[]), unnest($2::bigint[]), unnest($3::bigint[])
        """;

    public const string MarkUnreferenced = """
        INSERT INTO unreferenced (body, since) SELECT body, $2 FROM unnest($1::bigint[]) AS u (body) ORDER BY body
        ON CONFLICT (body) DO UPDATE SET since = EXCLUDED.since
        """;

    // The bodies stay locked until the commit, and the sweeper skips locked rows.
    public const string FindBodies = $"""
        SELECT CASE WHEN count(*) <> cardinality($1) THEN refuse('{RowsDiffer}', 'the body of a message is missing') END
        FROM (SELECT 1 FROM body WHERE id = ANY ($1) FOR KEY SHARE) found
        """;

    public const string TakeForeign = $"""
        WITH taken AS (
            INSERT INTO foreign_unique_id (mailbox, unique_id, number)
            SELECT unnest($1::bigint[]), unnest($2::text[]), unnest($3::bigint[]) ON CONFLICT DO NOTHING RETURNING 1)
        SELECT CASE WHEN count(*) <> cardinality($1)
            THEN refuse('{RowsDiffer}', 'an imported POP3 unique-id has already been used') END FROM taken
        """;

    public const string RecordImports = $"""
        WITH noted AS (
            INSERT INTO import_mark (mailbox, source, since, body, note)
            SELECT unnest($1::bigint[]), unnest($2::text[]), $3, unnest($4::bigint[]), unnest($5::text[])
            ON CONFLICT DO NOTHING RETURNING 1)
        SELECT CASE WHEN count(*) <> cardinality($1)
            THEN refuse('{RowsDiffer}', 'a message has already been imported') END FROM noted
        """;

    public const string InsertMessages = """
        INSERT INTO message (mailbox, number, folder, uid, modseq, body, octets, wire_octets, internal_date, traits,
            flags, foreign_unique_id, keywords)
        SELECT unnest($1::bigint[]), unnest($2::bigint[]), unnest($3::int[]), unnest($4::bigint[]),
            unnest($5::bigint[]), unnest($6::bigint[]), unnest($7::bigint[]), unnest($8::bigint[]),
            unnest($9::bigint[]), unnest($10::int[]), unnest($11::int[]), unnest($12::text[]), unnest($13::bigint[])
        """;

    private const string FolderMissingOrCountersUsed =
        "the folder of a message does not exist, or its number, UID or MODSEQ has already been used";

    // Advances the counters of each folder that gets messages, provided that the first of them uses no number, UID or
    // MODSEQ again (invariant I4).
    public const string WriteFolders = $"""
        WITH written AS (
            UPDATE folder f SET uid_next = u.uid_next, highest_modseq = u.modseq, last_number = u.number,
                octets = f.octets + u.octets, oldest = least(f.oldest, u.oldest)
            FROM (SELECT unnest($1::bigint[]) AS mailbox, unnest($2::int[]) AS folder,
                unnest($3::bigint[]) AS first_number, unnest($4::bigint[]) AS first_uid,
                unnest($5::bigint[]) AS first_modseq, unnest($6::bigint[]) AS number, unnest($7::bigint[]) AS uid_next,
                unnest($8::bigint[]) AS modseq, unnest($9::bigint[]) AS octets, unnest($10::bigint[]) AS oldest) u
            JOIN mailbox m ON m.id = u.mailbox
            WHERE f.mailbox = u.mailbox AND f.id = u.folder
                AND u.first_uid >= f.uid_next
                AND u.first_number > f.last_number AND u.first_number > m.last_number
                AND u.first_modseq >= f.highest_modseq AND u.first_modseq >= m.modseq
                AND NOT EXISTS (SELECT FROM folder o WHERE o.mailbox = u.mailbox AND o.id <> u.folder
                    AND (o.last_number >= u.first_number OR o.highest_modseq > u.first_modseq))
            RETURNING 1)
        SELECT CASE WHEN count(*) <> cardinality($1)
            THEN refuse('{RowsDiffer}', '{FolderMissingOrCountersUsed}') END FROM written
        """;

    public const string InsertSpool = """
        INSERT INTO spool (id, tenant, shard, local, body, octets, wire_octets, sender, recipient, mailbox,
            body_type, smtputf8, authenticated_user, queued, attempts, next_attempt, last_error, traits, notify, orcpt,
            ret, envid, destination, marks, forwarded_by, origin, route, alias_target, other_recipients)
        SELECT u.id, coalesce(u.tenant, (SELECT tenant FROM mailbox WHERE id = u.mailbox)), u.shard,
            u.destination IS NULL, u.body, u.octets, u.wire_octets, u.sender, u.recipient, u.mailbox, u.body_type,
            u.smtputf8, u.authenticated_user, u.queued, u.attempts, u.next_attempt, u.last_error, u.traits, u.notify,
            u.orcpt, u.ret, u.envid, u.destination, u.marks, u.forwarded_by, u.origin, u.route, u.alias_target,
            u.other_recipients
        FROM (SELECT unnest($1::bigint[]) AS id,
            unnest($2::bigint[]) AS mailbox, unnest($3::int[]) AS shard, unnest($4::bigint[]) AS body,
            unnest($5::bigint[]) AS octets, unnest($6::bigint[]) AS wire_octets, unnest($7::text[]) AS sender,
            unnest($8::text[]) AS recipient, unnest($9::text[]) AS body_type, unnest($10::boolean[]) AS smtputf8,
            unnest($11::text[]) AS authenticated_user, unnest($12::bigint[]) AS queued,
            unnest($13::int[]) AS attempts, unnest($14::bigint[]) AS next_attempt, unnest($15::text[]) AS last_error,
            unnest($16::int[]) AS traits, unnest($17::text[]) AS notify, unnest($18::text[]) AS orcpt,
            unnest($19::text[]) AS ret, unnest($20::text[]) AS envid, unnest($21::text[]) AS destination,
            unnest($22::bigint[]) AS tenant, unnest($23::int[]) AS marks,
            unnest($24::text[]) AS forwarded_by, unnest($25::text[]) AS origin, unnest($26::text[]) AS route,
            unnest($27::text[]) AS alias_target, unnest($28::text[]) AS other_recipients) u
        """;

    // A write batch that delivers from the spool names the body that it puts into the mailbox. Usually that is the body
    // of the spool row, which then stays referenced. Any other body must exist, and is locked as in FindBodies.
    public const string TakeSpooled = $"""
        WITH gone AS (
            DELETE FROM spool s USING (SELECT unnest($1::bigint[]) AS id, unnest($2::bigint[]) AS body) u
            WHERE s.id = u.id RETURNING s.body, u.body AS named),
        marked AS (
            INSERT INTO unreferenced (body, since)
            SELECT body, $3 FROM gone WHERE named <> body GROUP BY body ORDER BY body
            ON CONFLICT (body) DO UPDATE SET since = EXCLUDED.since)
        SELECT CASE
            WHEN count(*) <> cardinality($1) THEN refuse('{RowsDiffer}', 'a message is no longer in the spool')
            WHEN bool_or(CASE WHEN named IN ({NoBody}, body) THEN false
                ELSE (SELECT b.id FROM body b WHERE b.id = named FOR KEY SHARE) IS NULL END)
                THEN refuse('{RowsDiffer}', 'the body of a message is missing') END
        FROM gone
        """;

    /// <summary>The value of <see cref="UnitBodies.TakenFromSpool"/> for a write batch that names no body.</summary>
    private const string NoBody = "0";

    public const string DeferSpooled = """
        UPDATE spool s SET attempts = u.attempts, next_attempt = u.next_attempt, last_error = u.last_error
        FROM (SELECT unnest($1::bigint[]) AS id, unnest($2::int[]) AS attempts,
            unnest($3::bigint[]) AS next_attempt, unnest($4::text[]) AS last_error) u
        WHERE s.id = u.id
        """;

    public const string MarkSpooled = """
        UPDATE spool s SET marks = (s.marks & ~u.removed) | u.added
        FROM (SELECT unnest($1::bigint[]) AS id, unnest($2::int[]) AS added, unnest($3::int[]) AS removed) u
        WHERE s.id = u.id
        """;

    // Every body that loses a reference is marked, even if it has others. Two transactions that concurrently remove the
    // last two references cannot see each other's removal. The sweeper checks again before it deletes.
    public const string DeleteMessages = $"""
        WITH {RemovalInput},
        gone AS (
            DELETE FROM message m USING d WHERE m.mailbox = d.mailbox AND m.number = d.number AND m.folder = d.folder
            RETURNING d.mailbox, m.folder, m.number, m.uid, m.body, m.octets, d.modseq),
        marked AS (
            INSERT INTO unreferenced (body, since) SELECT body, $9 FROM gone GROUP BY body ORDER BY body
            ON CONFLICT (body) DO UPDATE SET since = EXCLUDED.since),
        {RemovalFromFolders},
        counted AS (
            UPDATE mailbox m SET {RemovalCounters}, removed_octets = m.removed_octets + 0
            FROM {RemovalsByMailbox} WHERE m.id = r.mailbox RETURNING 1)
        {RemovalVerdict}
        """;

    /// <summary>
    /// Like <see cref="DeleteMessages"/>, but the messages can be restored. They keep their rows, under the negated id
    /// of their mailbox.
    /// </summary>
    public const string HideMessages = $"""
        WITH {RemovalInput},
        gone AS (
            UPDATE message m SET mailbox = -m.mailbox, removed = $9
            FROM d WHERE m.mailbox = d.mailbox AND m.number = d.number AND m.folder = d.folder
            RETURNING d.mailbox, m.folder, m.number, m.uid, m.body, m.octets, d.modseq),
        {RemovalFromFolders},
        counted AS (
            UPDATE mailbox m SET {RemovalCounters}, removed_octets = m.removed_octets
                + coalesce((SELECT sum(s.octets) FROM sums s WHERE s.mailbox = r.mailbox), 0)::bigint
            FROM {RemovalsByMailbox} WHERE m.id = r.mailbox RETURNING 1)
        {RemovalVerdict}
        """;

    public const string TrimRemoved =
        "SELECT trim_removed(id, $2, $3) FROM mailbox WHERE id = ANY ($1) AND removed_octets > $2";

    // "d" has a row for each message to remove, and "r" a row for each folder from which messages are removed.
    private const string RemovalInput = """
        d AS (SELECT unnest($1::bigint[]) AS mailbox, unnest($2::int[]) AS folder,
            unnest($3::bigint[]) AS number, unnest($4::bigint[]) AS modseq),
        r AS (SELECT unnest($5::bigint[]) AS mailbox, unnest($6::int[]) AS folder,
            unnest($7::bigint[]) AS modseq, unnest($8::bigint[]) AS messages)
        """;

    // Writes the tombstones. Updates each folder in which all messages were found, if the MODSEQ is not an old one.
    private const string RemovalFromFolders = """
        buried AS (INSERT INTO tombstone (mailbox, modseq, folder, uid) SELECT mailbox, modseq, folder, uid FROM gone),
        sums AS (
            SELECT mailbox, folder, count(*) AS messages, sum(octets)::bigint AS octets FROM gone
            GROUP BY mailbox, folder),
        shrunk AS (
            UPDATE folder f SET octets = f.octets - coalesce(s.octets, 0), highest_modseq = r.modseq
            FROM r JOIN mailbox m ON m.id = r.mailbox
            LEFT JOIN sums s ON s.mailbox = r.mailbox AND s.folder = r.folder
            WHERE f.mailbox = r.mailbox AND f.id = r.folder AND coalesce(s.messages, 0) = r.messages
                AND r.modseq >= m.modseq
                AND NOT EXISTS (SELECT FROM folder o WHERE o.mailbox = r.mailbox AND o.highest_modseq > r.modseq)
            RETURNING 1)
        """;

    private const string RemovalCounters =
        "modseq = greatest(m.modseq, r.modseq), tombstones = m.tombstones + r.messages";

    private const string RemovalsByMailbox =
        "(SELECT mailbox, max(modseq) AS modseq, sum(messages)::bigint AS messages FROM r GROUP BY mailbox) r";

    private const string RemovalVerdict = $"""
        SELECT CASE WHEN (SELECT count(*) FROM shrunk) <> cardinality($5)
            OR (SELECT count(*) FROM counted) <> (SELECT count(DISTINCT mailbox) FROM r)
            THEN refuse('{RowsDiffer}', 'a message to be removed does not exist, or the MODSEQ has already been used')
        END
        """;

    public const string TrimTombstones =
        "SELECT trim_tombstones(id, $2) FROM mailbox WHERE id = ANY ($1) AND tombstones > 2 * $2";

    public const string MarkWarned = $"""
        WITH marked AS (UPDATE mailbox SET is_warned = true WHERE id = ANY ($1) RETURNING id)
        SELECT CASE WHEN count(*) <> (SELECT count(DISTINCT u) FROM unnest($1) AS u)
            THEN refuse('{RowsDiffer}', 'the mailbox for a quota warning does not exist') END FROM marked
        """;

    public const string RearmWarning = $"""
        WITH u AS (SELECT unnest($1::bigint[]) AS mailbox, unnest($2::bigint[]) AS below),
        rearmed AS (
            UPDATE mailbox m SET is_warned = false FROM u
            WHERE m.id = u.mailbox AND m.is_warned
                AND (SELECT coalesce(sum(f.octets), 0) FROM folder f WHERE f.mailbox = u.mailbox)
                    + m.collection_octets < u.below)
        SELECT CASE WHEN EXISTS (SELECT FROM u WHERE NOT EXISTS (SELECT FROM mailbox m WHERE m.id = u.mailbox))
            THEN refuse('{RowsDiffer}', 'the mailbox for a quota warning does not exist') END
        """;

    public const string RaiseOldest = """
        UPDATE folder f SET oldest = u.oldest
        FROM (SELECT unnest($1::bigint[]) AS mailbox, unnest($2::int[]) AS folder,
            unnest($3::bigint[]) AS oldest, unnest($4::bigint[]) AS last_number) u
        WHERE f.mailbox = u.mailbox AND f.id = u.folder AND f.last_number = u.last_number
        """;

    public const string Discard = """
        WITH gone AS (DELETE FROM staged WHERE body = ANY ($1) RETURNING body)
        DELETE FROM body_chunk c USING gone WHERE c.body = gone.body
        """;

    // The last statement of every transaction. CommitConnection explains the token and "looked".
    public const string Token = $"""
        WITH written AS (UPDATE commit_token SET token = $3 WHERE node = $1 AND lane = $2 AND looked = $4 RETURNING 1)
        SELECT CASE WHEN count(*) <> 1
            THEN refuse('{LaneLost}', 'the node has abandoned this database connection') END FROM written
        """;

    // FOR UPDATE waits for a running commit, which has locked the row.
    public const string FindToken = "SELECT token, looked FROM commit_token WHERE node = $1 AND lane = $2 FOR UPDATE";

    public const string Look = "UPDATE commit_token SET looked = looked + 1 WHERE node = $1 AND lane = $2";

    public const string OpenToken = """
        INSERT INTO commit_token (node, lane, token, looked) VALUES ($1, $2, 0, 1)
        ON CONFLICT (node, lane) DO UPDATE SET looked = commit_token.looked + 1 RETURNING token, looked
        """;

    /// <summary>
    /// Makes one statement of a query and a plain INSERT, whose parameters follow those of the query. PostgreSQL runs
    /// an INSERT whose result nobody reads after the query.
    /// </summary>
    public static string Then(string query, int parameters, string insert)
    {
        var afterwards = $"WITH afterwards AS ({SqlParameters.Shift(insert, parameters)})";
        if (query.StartsWith("WITH ", StringComparison.Ordinal))
        {
            // A statement has only one WITH clause, so the query's own list continues this one.
            return $"{afterwards},{query["WITH".Length..]}";
        }

        return $"{afterwards} {query}";
    }
}
