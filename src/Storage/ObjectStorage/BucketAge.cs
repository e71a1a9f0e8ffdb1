using System.Globalization;
using MailCluster.Objects;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>
/// Finds out whether the bucket was put back from a copy that is older than the database (decision 101). The finding
/// is stored, because the next renewal of the owner marker erases the evidence.
/// </summary>
/// <param name="AcceptedGeneration">The last marker whose PUT succeeded. Failed PUTs raise the generation too.</param>
/// <param name="Outdated">When the bucket was found older, or null.</param>
internal sealed record BucketAge(long AcceptedGeneration, DateTimeOffset AcceptedAt, DateTimeOffset? Outdated)
{
    public const string Remedy =
        "Run \"mailcluster store audit --repair\", and then \"restore-backup\" for the users that it still lists.";

    /// <summary>No index lists the bodies that are objects, so only the newest rows are searched.</summary>
    private const string ListNewest = """
        SELECT name FROM (SELECT name FROM pack ORDER BY id DESC LIMIT 4) packs
        UNION ALL SELECT object FROM (
            SELECT object FROM (SELECT id, object FROM body ORDER BY id DESC LIMIT 1000) newest
            WHERE object NOT LIKE 'db/%' ORDER BY id DESC LIMIT 4) objects
        """;

    /// <summary>The PUTs of several nodes can overtake each other, so a marker may be a little behind.</summary>
    private static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(10);

    /// <summary>Describes the finding, or is null if there is none.</summary>
    public string? Warning => Outdated?.UtcDateTime.ToString("yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture)
        is { } since
        ? $"The bucket is older than the database (found on {since} UTC), so it may lack mail."
        : null;

    public static async ValueTask<BucketAge> ReadAsync(ISqlSession session)
    {
        var rows = await session.ListAsync(
            "SELECT accepted_generation, accepted_at, outdated FROM body_store",
            static row => new BucketAge(row.Number(0), row.Time(1), row.TimeOrNull(2))).ConfigureAwait(false);
        return rows[0];
    }

    public static ValueTask<int> RecordAcceptedAsync(ISqlSession session, OwnerMarker marker) => session.RunAsync(
        "UPDATE body_store SET accepted_generation = $1, accepted_at = $2", marker.Generation,
        marker.Renewed.ToUnixTimeMilliseconds());

    /// <summary>It forgets the accepted marker, so that a read-only node reports the same copy only once.</summary>
    public static ValueTask<int> RecordOutdatedAsync(ISqlSession session, DateTimeOffset now) => session.RunAsync(
        "UPDATE body_store SET outdated = $1, outdated_audit = 0, accepted_generation = 0",
        now.ToUnixTimeMilliseconds());

    public static ValueTask<int> BeginAuditAsync(ISqlSession session) =>
        session.RunAsync("UPDATE body_store SET outdated_audit = 1 WHERE outdated IS NOT NULL");

    public static ValueTask<int> EndAuditAsync(ISqlSession session) =>
        session.RunAsync("UPDATE body_store SET outdated = NULL, outdated_audit = 0 WHERE outdated_audit = 1");

    /// <summary>Returns true if the bucket lacks one of the objects that were written last.</summary>
    public static async Task<bool> LacksNewestAsync(
        ISqlReader database, IObjectStore objects, CancellationToken cancellationToken)
    {
        var names = await database.ReadAsync(
            static session => session.ListAsync(ListNewest, static row => row.Text(0)), cancellationToken)
            .ConfigureAwait(false);
        foreach (var name in names)
        {
            if (await objects.SizeAsync(name, cancellationToken).ConfigureAwait(false) is null)
            {
                return true;
            }
        }

        return false;
    }

    public bool IsAheadOf(OwnerMarker marker) => marker.Generation < AcceptedGeneration;

    public bool IsFarAheadOf(OwnerMarker marker) => IsAheadOf(marker) && AcceptedAt - marker.Renewed > Tolerance;
}
