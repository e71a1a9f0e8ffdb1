namespace MailCluster.Storage.Stores.Diagnosis;

/// <summary>
/// SQL for the message trace that works on both engines. SQLite numbers $1, $2, … in the order in which they first
/// appear.
/// </summary>
internal static class TraceSql
{
    /// <summary>The number of blocks that one transaction deletes, a few megabytes in all.</summary>
    public const int BlocksPerTrim = 128;

    public const string WriteBlock =
        "INSERT INTO trace_block (id, events, keys, octets) VALUES ($1, $2, $3, $4) "
        + "ON CONFLICT (id) DO UPDATE SET events = excluded.events, keys = excluded.keys, octets = excluded.octets";

    /// <summary>The number of mailboxes whose traffic is written by one query and one insert.</summary>
    public const int TrafficPerInsert = 4000;

    public const string ListTrafficOwners = "SELECT id, tenant, domain FROM account WHERE id = ANY ($1) ORDER BY id";

    public const string AddToTraffic =
        "ON CONFLICT (month, tenant, domain, mailbox) DO UPDATE SET received = traffic.received + excluded.received, "
        + "received_octets = traffic.received_octets + excluded.received_octets, "
        + "fetched = traffic.fetched + excluded.fetched, "
        + "fetched_octets = traffic.fetched_octets + excluded.fetched_octets";

    public const string ListKeys =
        "SELECT id, events, keys FROM trace_block WHERE id >= $1 AND id < $2 ORDER BY id DESC LIMIT $3";

    public const string ReadBlock = "SELECT id, events, keys, octets FROM trace_block WHERE id = $1";

    /// <summary>The number of traffic rows that one transaction deletes.</summary>
    public const long RowsPerTrim = 1000;

    /// <summary>Lists the $1 oldest blocks, each with its own events and with those of the whole trace.</summary>
    public const string ListOldest =
        $"SELECT id, events, ({Counters.TraceEvents}) FROM trace_block ORDER BY id LIMIT $1";

    public const string Trim = "DELETE FROM trace_block WHERE id = ANY ($1)";

    public const string TrimTraffic =
        "DELETE FROM traffic WHERE month < $1 AND (month, tenant, domain, mailbox) IN "
        + "(SELECT month, tenant, domain, mailbox FROM traffic WHERE month < $1 ORDER BY month LIMIT $2)";

    public const string TrimTrafficTotals =
        "DELETE FROM usage_total WHERE month > 0 AND month < $1 AND (month, scope) IN "
        + "(SELECT month, scope FROM usage_total WHERE month > 0 AND month < $1 ORDER BY month LIMIT $2)";

    public const string FindBody = "SELECT octets FROM body WHERE id = $1";

    public const string FindCopies =
        "SELECT mailbox, internal_date FROM " + Copies + " WHERE removed IS NULL ORDER BY mailbox LIMIT 1000";

    public const string ListTails =
        "SELECT body, source FROM body_tail WHERE body = ANY ($1) "
        + "UNION ALL SELECT body, source FROM body_tail WHERE source = ANY ($1) LIMIT 10000";

    /// <summary>Removed messages are kept for a while and refer to their body until then.</summary>
    public const string FindUnreferenced =
        "SELECT since FROM (SELECT since FROM unreferenced WHERE body = $1 UNION ALL "
        + "SELECT since FROM body_tail t JOIN unreferenced u ON u.body = t.body WHERE t.source = $1 UNION ALL "
        + "SELECT removed FROM " + Copies + " WHERE removed IS NOT NULL) gone ORDER BY since DESC LIMIT 1";

    private const string Copies =
        "(SELECT mailbox, internal_date, removed FROM message WHERE body = $1 UNION ALL SELECT mailbox, internal_date, "
        + "removed FROM body_tail t JOIN message m ON m.body = t.body WHERE t.source = $1) copies";

    /// <summary>Traffic counts are kept for two years, so that past invoices can be checked.</summary>
    private const int MonthsKept = 24;

    /// <summary>The first month whose traffic is kept, such as 202412.</summary>
    public static long FirstMonth(DateTimeOffset now)
    {
        var first = now.AddMonths(-MonthsKept);
        return (first.Year * 100L) + first.Month;
    }
}
