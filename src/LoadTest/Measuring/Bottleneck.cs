using System.Globalization;

namespace MailCluster.LoadTest.Measuring;

/// <summary>
/// Detects when the generator, not the server, limited the results: its CPU was saturated, operations started late, it
/// ran out of ports or descriptors, or a client plan reached its concurrency limit.
/// </summary>
internal static class Bottleneck
{
    /// <summary>The share of one core above which the single-threaded event loop counts as saturated.</summary>
    public const double BusyMax = 0.9;

    /// <summary>An operation counts as late if it starts more than this many microseconds after its time.</summary>
    public const long LagMax = 20_000;

    /// <summary>
    /// The share of bad seconds that is tolerated as noise from garbage collection or other processes.
    /// </summary>
    private const double ShareOfSeconds = 0.05;

    public static List<string> Find(
        IReadOnlyList<RunSecond> seconds, IReadOnlyList<OperationTotal> operations, IReadOnlyList<ReasonCount> reasons)
    {
        var found = new List<string>();
        var chance = Math.Max(1, seconds.Count * ShareOfSeconds);
        var busy = seconds.Count(second => second.Busy > BusyMax);
        if (busy > chance)
        {
            found.Add(Invariant(
                $"The generator was the bottleneck: in {busy} of {seconds.Count} seconds it used more than {BusyMax * 100:0} % of its core, so the latencies include its own delays. Lower the rate, or split the load across several generators."));
        }

        var late = seconds.Count(second => second.Lag > LagMax);
        if (late > chance)
        {
            found.Add(Invariant(
                $"The generator started operations up to {seconds.Max(second => second.Lag) / 1000.0:0} ms late, by more than {LagMax / 1000} ms in {late} of {seconds.Count} seconds: other processes used its CPU, or it was too slow."));
        }

        foreach (var operation in operations.Where(operation => operation.NotBegun > 0))
        {
            found.Add(Invariant(
                $"{operation.NotBegun:N0} of {operation.Arrived:N0} arrivals of {operation.Client} did not begin, because \"inFlightMax\" operations were already in progress."));
        }

        var own = reasons.Where(reason => reason.Reason.EndsWith(" here", StringComparison.Ordinal)
            && reason.Reason.StartsWith("no free", StringComparison.Ordinal)).Sum(reason => reason.Count);
        if (own > 0)
        {
            found.Add(Invariant(
                $"{own:N0} connections failed because the generator ran out of ports or file descriptors. Raise \"addresses\" in \"sources\", or ulimit -n."));
        }

        return found;
    }

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
