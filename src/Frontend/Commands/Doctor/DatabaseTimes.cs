using MailCluster.Actors.Storage;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Postgres;
using static System.FormattableString;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Reports PostgreSQL's round-trip time, its commit time and its oldest open transaction.</summary>
internal static class DatabaseTimes
{
    private const string Subject = "PostgreSQL";

    // The alerts have the same thresholds.
    private static readonly TimeSpan s_roundTripMax = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan s_commitMax = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_transactionMax = TimeSpan.FromMinutes(10);

    public static async Task<Finding[]> CheckAsync(
        StoreInspection store, TimeProvider time, CancellationToken cancellationToken)
    {
        if (store is not PostgresInspection { Version: > 0 } server)
        {
            return [];
        }

        var before = await server.ReadAsync(OpenTransaction.ListAsync, cancellationToken);
        var trip = await server.ReadAsync(
            session => DatabaseProbe.MeasureRoundTripAsync(session, time), cancellationToken);
        var commit = await CheckCommitAsync(server, time, cancellationToken);
        var after = await server.ReadAsync(OpenTransaction.ListAsync, cancellationToken);
        return
        [
            Judge(
                trip <= s_roundTripMax, Invariant($"The round-trip time is {trip.TotalMilliseconds:0.0} ms."),
                "Every command waits for several round trips. Run the nodes in the database's region."),
            commit,
            before is null || after is null
                ? Finding.Skipped(
                    Subject, "Open transactions cannot be listed.",
                    "Let MailCluster's role read pg_stat_activity, pg_stat_progress_vacuum and pg_locks.")
                : Judge([.. after.IntersectBy(before.Select(static each => each.Id), static each => each.Id)]),
        ];
    }

    private static Finding Judge(OpenTransaction[] open)
    {
        var oldest = open.MaxBy(static each => each.Age);
        if (!(oldest?.Age > s_transactionMax) && Array.Find(open, static each => each.Age is null) is { } hidden)
        {
            return Finding.Skipped(
                Subject, $"A transaction is open in {hidden}, but PostgreSQL hides for how long.",
                "Grant pg_read_all_stats to MailCluster's role, or see mailcluster_store_oldest_transaction_seconds.");
        }

        return oldest?.Age is not { } age ? Finding.Ok(Subject, "No transaction has been open for long.") : Judge(
            age <= s_transactionMax,
            Invariant($"The oldest transaction has been open for {age.TotalSeconds:0} s, in {oldest}."),
            Invariant($"It holds back VACUUM. If it is no backup, run: SELECT pg_terminate_backend({oldest.Process})"));
    }

    private static async Task<Finding> CheckCommitAsync(
        PostgresInspection server, TimeProvider time, CancellationToken cancellationToken)
    {
        const string Remedy = "Every message waits for a commit. Check the server's disk and its synchronous standbys.";
        try
        {
            var commit = await server.MeasureCommitAsync(time, cancellationToken);
            return Judge(
                commit <= s_commitMax, Invariant($"The commit time is {commit.TotalMilliseconds:0.0} ms."), Remedy);
        }
        catch (StoreUnavailableException failure)
        {
            return Finding.Warning(Subject, $"A test commit failed: {failure.Message}", Remedy);
        }
    }

    private static Finding Judge(bool isGood, string text, string remedy) =>
        isGood ? Finding.Ok(Subject, text) : Finding.Warning(Subject, text, remedy);
}
