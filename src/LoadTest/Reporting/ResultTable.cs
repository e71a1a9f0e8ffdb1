using System.Globalization;
using MailCluster.LoadTest.Measuring;

namespace MailCluster.LoadTest.Reporting;

/// <summary>The cells of a table, for the terminal and the HTML report.</summary>
/// <param name="Labels">The number of leading columns that hold names. The others hold numbers.</param>
internal sealed record ResultTable(string[] Columns, int Labels, string[][] Rows)
{
    public static ResultTable Clients(LoadResult result) => new(
        ["Client", "Arrived", "Done", "Failed", "Left", "per s", "p50 ms", "p99 ms", "p99.9 ms", "max ms"],
        1,
        [
            .. result.Operations.Select(group => (string[])
            [
                group.Client, Whole(group.Arrived), Whole(group.Done), Whole(group.Failed),
                Whole(group.LeftOver + group.NotBegun), Rate(result.PerSecond(group.Done)),
                .. Percentiles(group.Latency, 0.5, 0.99, 0.999, 1),
            ]),
        ]);

    public static ResultTable Commands(LoadResult result) => new(
        ["Client", "Command", "Done", "Failed", "p50 ms", "p99 ms", "max ms"],
        2,
        [
            .. result.Commands.Select(command => (string[])
            [
                command.Client, command.Command, Whole(command.Latency.Count), Whole(command.Failed),
                .. Percentiles(command.Latency, 0.5, 0.99, 1),
            ]),
        ]);

    public static ResultTable Steps(LoadResult result) => new(
        ["Step", "Seconds", "Client", "wanted/s", "done/s", "Errors", "p50 ms", "p99 ms", "max ms"],
        3,
        [
            .. result.Steps.SelectMany(step => step.Operations.Select(group => (string[])
            [
                Whole(step.Number), FormattableString.Invariant($"{step.From:0.#}-{step.To:0.#}"), group.Client,
                Rate(step.PerSecond(group.Arrived)), Rate(step.PerSecond(group.Done)),
                Whole(group.Arrived - group.Done), .. Percentiles(group.Latency, 0.5, 0.99, 1),
            ])),
        ]);

    public static string Whole(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    public static string Rate(double rate) => rate.ToString("0.0", CultureInfo.InvariantCulture);

    public static string Milliseconds(long microseconds) =>
        (microseconds / 1000.0).ToString("0.00", CultureInfo.InvariantCulture);

    /// <summary>Shows a dash if nothing succeeded, because 0 would look fast.</summary>
    private static IEnumerable<string> Percentiles(LatencyHistogram latency, params double[] shares) =>
        shares.Select(share => latency.Count == 0 ? "-" : Milliseconds(latency.Percentile(share)));
}
