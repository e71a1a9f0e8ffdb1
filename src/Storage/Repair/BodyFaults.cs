using System.Collections.Immutable;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Repair;

/// <summary>A row of the table "body_fault".</summary>
/// <param name="Place">The object or pack that failed. It is empty for a fault inside the database.</param>
/// <param name="Checked">When the fault was last seen.</param>
/// <param name="FailedFor">How long it has lasted while the bucket was otherwise healthy.</param>
internal sealed record BodyFault(long Body, string Place, DateTimeOffset Checked, TimeSpan FailedFor, bool IsLost)
{
    private static readonly TimeSpan LastingFrom = TimeSpan.FromMinutes(1);

    public FaultState State => this switch
    {
        { IsLost: true } => FaultState.Lost,
        _ when FailedFor >= LastingFrom => FaultState.Lasting,
        _ => FaultState.Suspected,
    };
}

/// <summary>The bodies that cannot be read. Counting stops at <see cref="BodyFaults.CountedMax"/>.</summary>
internal sealed record FaultTotals(long Suspected, long Lost);

/// <summary>
/// The record of the bodies that could not be read (decision 100). A row begins as a suspicion. It is deleted when its
/// body is found readable, and it counts only for the place that failed.
/// </summary>
internal static class BodyFaults
{
    public const long CountedMax = 100_000;

    private const string Select = "SELECT body, place, checked, failed_for, lost FROM body_fault ";

    /// <summary>A fault of another place starts anew, unless the body's own object is lost anyway.</summary>
    private const string Record = """
        INSERT INTO body_fault (body, place, problem, since, checked, due, lost)
        VALUES ($1, $2, $3, $4, $4, $4, CASE WHEN $5 = 1 THEN $4 END)
        ON CONFLICT (body) DO UPDATE SET place = $2, problem = $3, since = $4, checked = $4, due = $4,
            failed_for = 0, lost = EXCLUDED.lost
        WHERE body_fault.place <> $2 AND (body_fault.lost IS NULL
            OR NOT EXISTS (SELECT 1 FROM body b WHERE b.id = $1 AND b.object = body_fault.place))
        """;

    private const string RecordPack = """
        INSERT INTO body_fault (body, place, problem, since, checked, due)
        SELECT p.body, k.name, $2, $3, $3, $3 FROM pack k JOIN packed_body p ON p.pack = k.id WHERE k.id = $1
        ORDER BY p.body
        ON CONFLICT DO NOTHING
        """;

    /// <summary>The condition on "checked" keeps two nodes from counting the same time.</summary>
    private const string Extend = """
        UPDATE body_fault SET checked = $4, due = $5, failed_for = $6 WHERE body = $1 AND place = $2 AND checked = $3
        """;

    private const string Confirm = """
        UPDATE body_fault SET lost = $3 WHERE body = $1 AND place = $2 AND lost IS NULL AND failed_for >= $4
        """;

    private const string Count = """
        SELECT count(*) - count(lost), count(lost) FROM (SELECT lost FROM body_fault LIMIT $1) counted
        """;

    public static ValueTask<BodyFault?> FindAsync(ISqlSession session, long body) =>
        session.FindAsync(Select + "WHERE body = $1", Read, body);

    /// <summary>Lists the faults whose next check is due. Those of one pack are next to each other.</summary>
    public static ValueTask<ImmutableArray<BodyFault>> ListDueAsync(
        ISqlSession session, DateTimeOffset now, long limit) =>
        session.ListAsync(
            Select + "WHERE due <= $1 ORDER BY due, place LIMIT $2", Read, now.ToUnixTimeMilliseconds(), limit);

    /// <summary>Returns those of the bodies whose loss is confirmed.</summary>
    public static ValueTask<ImmutableArray<long>> ListLostAsync(ISqlSession session, long[] bodies) =>
        session.NumbersAsync("SELECT body FROM body_fault WHERE body = ANY ($1) AND lost IS NOT NULL", bodies);

    /// <summary>Returns the time of the next check, or null if no fault is recorded.</summary>
    public static async ValueTask<DateTimeOffset?> FindNextDueAsync(ISqlSession session)
    {
        var due = await session.NumberAsync("SELECT min(due) FROM body_fault").ConfigureAwait(false);
        return due is { } first ? DateTimeOffset.FromUnixTimeMilliseconds(first) : null;
    }

    /// <summary>Records a suspicion, or the loss of rows. Returns false if that fault was recorded already.</summary>
    public static async ValueTask<bool> RecordAsync(
        ISqlSession session, long body, ObjectStoreException failure, DateTimeOffset now)
    {
        var isInDatabase = failure is { State: FaultState.Lost, Place: "" };
        var changed = await session.RunAsync(
            Record, body, failure.Place, failure.Message, now.ToUnixTimeMilliseconds(),
            isInDatabase ? 1L : 0L).ConfigureAwait(false);
        return changed > 0;
    }

    /// <summary>Suspects all bodies of a pack, so that the next check looks at each of them.</summary>
    public static ValueTask<int> RecordPackAsync(
        ISqlSession session, long pack, ObjectStoreException failure, DateTimeOffset now) =>
        session.RunAsync(RecordPack, pack, failure.Message, now.ToUnixTimeMilliseconds());

    /// <summary>Stores a check that did not find the body readable.</summary>
    public static ValueTask<int> ExtendAsync(
        ISqlSession session, BodyFault fault, TimeSpan failedFor, DateTimeOffset now, DateTimeOffset due) =>
        session.RunAsync(
            Extend, fault.Body, fault.Place, fault.Checked.ToUnixTimeMilliseconds(), now.ToUnixTimeMilliseconds(),
            due.ToUnixTimeMilliseconds(), (long)failedFor.TotalMilliseconds);

    /// <summary>Records the loss if the fault has lasted for this long. Returns true if the loss is new.</summary>
    public static async ValueTask<bool> ConfirmAsync(
        ISqlSession session, long body, string place, TimeSpan after, DateTimeOffset now) =>
        await session.RunAsync(Confirm, body, place, now.ToUnixTimeMilliseconds(), (long)after.TotalMilliseconds)
            .ConfigureAwait(false) > 0;

    /// <summary>Deletes the faults of bodies that are readable again, or no longer exist.</summary>
    public static ValueTask<int> ForgetAsync(ISqlSession session, long[] bodies) =>
        session.RunAsync("DELETE FROM body_fault WHERE body = ANY ($1)", bodies);

    /// <summary>Has the faults of these bodies checked at once. An object of the right size may still fail.</summary>
    public static ValueTask<int> HastenAsync(ISqlSession session, long[] bodies) =>
        session.RunAsync("UPDATE body_fault SET due = 0 WHERE body = ANY ($1)", bodies);

    public static async ValueTask<FaultTotals> CountAsync(ISqlSession session)
    {
        var totals = await session.ListAsync(
            Count, static row => new FaultTotals(row.Number(0), row.Number(1)), CountedMax).ConfigureAwait(false);
        return totals[0];
    }

    private static BodyFault Read(ISqlRow row) => new(
        row.Number(0), row.Text(1), row.Time(2), TimeSpan.FromMilliseconds(row.Number(3)), IsLost: !row.IsNull(4));
}
