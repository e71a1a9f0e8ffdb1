using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.History;

/// <summary>
/// Delays erasures after a restore. The backup may be from before a termination or a removal was undone, and the host
/// needs time to undo it again.
/// </summary>
internal static class ErasurePause
{
    private const int Days = 7;

    public static readonly string Notice =
        $"Terminated tenants, removed domains and removed users are not erased for {Days} days. If you brought any "
        + "back after the backup, do so again: \"mailcluster tenant list\" shows the terminated tenants.";

    /// <summary>Returns the end of the pause, which is in the past for a store that was never restored.</summary>
    public static async ValueTask<DateTimeOffset> ReadEndAsync(ISqlSession session)
    {
        var history = await session.FindAsync(StoreHistory.CurrentQuery, static row => row.Text(0))
            .ConfigureAwait(false);
        return AcceptedRestore.Parse(history) is { } restore
            ? DateTimeOffset.FromUnixTimeSeconds(restore.Seconds).AddDays(Days) : DateTimeOffset.MinValue;
    }

    /// <summary>
    /// Returns the latest time of removal that is due for erasure. During the pause, only erasures that were requested
    /// or have begun are due.
    /// </summary>
    public static async ValueTask<long> FindDueTimeAsync(
        ISqlEngine engine, DateTimeOffset now, TimeSpan keptFor, CancellationToken cancel)
    {
        var end = await engine.ReadAsync(ReadEndAsync, cancel).ConfigureAwait(false);
        return now < end ? AccountEraser.Erasing : (now - keptFor).ToUnixTimeMilliseconds();
    }
}
