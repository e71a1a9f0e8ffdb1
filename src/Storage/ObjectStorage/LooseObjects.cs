using System.Collections.Immutable;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>
/// The rules for names that no body refers to (decision 57). A name gets its row before anything is written under it.
/// The commit that makes a body refer to the name takes that row, or fails. A name that has been released is never
/// taken again, and only released names are deleted.
/// </summary>
internal static class LooseObjects
{
    /// <summary>Releases the names of the bodies $1 at the time $2, in the transaction that deletes them.</summary>
    public const string ReleaseOfBodies =
        "INSERT INTO loose_object (name, state, since) SELECT object, CASE WHEN object LIKE 'db/%' THEN 2 ELSE 1 END, "
        + "$2 FROM body WHERE id = ANY ($1) AND object IS NOT NULL ON CONFLICT DO NOTHING";

    /// <summary>Changes one row if the name $1 may still be used.</summary>
    public const string Take = "DELETE FROM loose_object WHERE name = $1 AND state = 0";

    private const string DeleteFrames = """
        DELETE FROM sealed_frame WHERE (name, sequence) IN
        (SELECT name, sequence FROM sealed_frame WHERE name = ANY ($1) ORDER BY name, sequence LIMIT $2)
        """;

    private const string ForgetEmptied = """
        DELETE FROM loose_object WHERE name = ANY ($1)
        AND (SELECT min(sequence) FROM sealed_frame f WHERE f.name = loose_object.name) IS NULL
        """;

    private const long RowsPerBatch = 256;

    /// <summary>A write that has not been committed after this time is given up.</summary>
    private static readonly TimeSpan WritingFor = TimeSpan.FromHours(1);

    public static ValueTask<int> BeginAsync(ISqlSession session, string name, DateTimeOffset now) => session.RunAsync(
        "INSERT INTO loose_object (name, state, since) VALUES ($1, 0, $2)", name, now.ToUnixTimeMilliseconds());

    /// <summary>Releases one batch of abandoned writes. Returns true if there may be more.</summary>
    public static async ValueTask<bool> ReleaseAbandonedAsync(ISqlSession session, DateTimeOffset now) =>
        await session.RunAsync(
            "UPDATE loose_object SET state = CASE WHEN name LIKE 'db/%' THEN 2 ELSE 1 END, since = $1 WHERE state = 0 "
            + "AND name IN (SELECT name FROM loose_object WHERE state = 0 AND since <= $2 ORDER BY since LIMIT $3)",
            now.ToUnixTimeMilliseconds(), (now - WritingFor).ToUnixTimeMilliseconds(), RowsPerBatch)
            .ConfigureAwait(false) == RowsPerBatch;

    /// <summary>Deletes one batch of released frames from the database. Returns true if there may be more.</summary>
    public static async ValueTask<bool> DeleteFramesAsync(ISqlSession session)
    {
        string[] names = [.. await ListAsync(session, 2, long.MaxValue).ConfigureAwait(false)];
        if (names.Length == 0)
        {
            return false;
        }

        _ = await session.RunAsync(DeleteFrames, names, RowsPerBatch).ConfigureAwait(false);
        _ = await session.RunAsync(ForgetEmptied, [names]).ConfigureAwait(false);
        return true;
    }

    /// <summary>Lists the objects that were released before this time.</summary>
    public static ValueTask<ImmutableArray<string>> ListReleasedAsync(ISqlSession session, DateTimeOffset before) =>
        ListAsync(session, 1, before.ToUnixTimeMilliseconds());

    public static ValueTask<int> ForgetAsync(ISqlSession session, string[] names) =>
        session.RunAsync("DELETE FROM loose_object WHERE name = ANY ($1)", [names]);

    /// <summary>
    /// Starts the retention period again for one batch of objects. A restored database does not know the backups that
    /// were made after it, and those may need the objects. Returns true if there may be more.
    /// </summary>
    public static async ValueTask<bool> RestartRetentionAsync(ISqlSession session, DateTimeOffset now) =>
        await session.RunAsync(
            "UPDATE loose_object SET since = $1 WHERE name IN "
            + "(SELECT name FROM loose_object WHERE state = 1 AND since < $1 ORDER BY since LIMIT $2)",
            now.ToUnixTimeMilliseconds(), 16 * RowsPerBatch).ConfigureAwait(false) > 0;

    /// <summary>
    /// Returns the names that the database does not know. List the bucket first: a row is older than its object. One
    /// statement reads all three tables, because names move between them.
    /// </summary>
    public static async ValueTask<string[]> FindUnknownAsync(ISqlSession session, string[] names) =>
    [
        .. names.Except(await session.ListAsync(
            "SELECT name FROM loose_object WHERE name = ANY ($1) "
            + "UNION ALL SELECT object FROM body WHERE id = ANY ($2) AND object IS NOT NULL "
            + "UNION ALL SELECT name FROM pack WHERE id = ANY ($2)",
            static row => row.Text(0), names, names.Select(ObjectNames.BodyOf).ToArray()).ConfigureAwait(false)),
    ];

    /// <summary>Releases an empty pack or an orphan. It is not deleted yet, because a backup may refer to it.</summary>
    public static ValueTask<int> ReleaseAsync(ISqlSession session, string name, DateTimeOffset now) =>
        session.RunAsync(
            "INSERT INTO loose_object (name, state, since) VALUES ($1, 1, $2) ON CONFLICT DO NOTHING",
            name, now.ToUnixTimeMilliseconds());

    public static async ValueTask<long> CountReleasedAsync(ISqlSession session) =>
        await session.NumberAsync(Counters.ReleasedObjects).ConfigureAwait(false) ?? 0;

    private static ValueTask<ImmutableArray<string>> ListAsync(ISqlSession session, long state, long before) =>
        session.ListAsync(
            "SELECT name FROM loose_object WHERE state = $1 AND since < $2 ORDER BY since LIMIT $3",
            static row => row.Text(0), state, before, RowsPerBatch);
}
