using System.Globalization;
using System.Text;
using MailCluster.LoadTest.Combining;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Results;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Reporting;

/// <summary>Writes a self-contained HTML report with light and dark themes, no scripts and no external files.</summary>
public static class HtmlReport
{
    private const int StylesMax = 8;
    private const int ReasonsShown = 20;
    private const string Servers = "all measured nodes";

    private static readonly (double Share, string Text)[] Marks =
    [
        (0, "0 %"), (0.5, "50 %"), (0.9, "90 %"), (0.99, "99 %"), (0.999, "99.9 %"), (0.9999, "99.99 %"),
    ];

    public static void Write(string path, LoadResult result, DateTimeOffset now) => Save(path, Make(result, now));

    public static string Make(LoadResult result, DateTimeOffset now) => Make(result, now, null);

    /// <summary>Writes the report of the later run, with a section that compares it with the earlier one.</summary>
    internal static void Write(string path, Comparison comparison, DateTimeOffset now) =>
        Save(path, Make(comparison.After, now, comparison));

    private static void Save(string path, string page) =>
        OutputFile.Write(path, "report", Encoding.UTF8.GetBytes(page));

    private static string Make(LoadResult result, DateTimeOffset now, Comparison? comparison)
    {
        var page = new StringBuilder(256 * 1024);
        page.Append("<!doctype html><html lang=\"en\"><head><meta charset=\"utf-8\">");
        page.Append("<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">");
        page.Append(CultureInfo.InvariantCulture,
            $"<title>{Html.Text(result.Scenario.Name)} - MailCluster load test</title><style>{Style()}</style></head><body><main>");
        page.Append(CultureInfo.InvariantCulture, $"<h1>{Html.Text(result.Scenario.Name)}</h1>");
        page.Append(CultureInfo.InvariantCulture, $"<p class=\"soft\">{Html.Text(Introduction(result, now))}</p>");
        VerdictSections.Write(page, result);
        WriteList(page, "contradictions", "Inconsistent IMAP and JMAP responses", result.Contradictions);
        WriteList(page, "bottlenecks", "Load generator bottlenecks", result.Bottlenecks);
        if (comparison is not null)
        {
            WriteComparison(page, comparison);
        }

        WriteTable(page, "clients", "Clients", ClientTable(result));
        WriteSteps(page, result);
        WriteTable(page, "commands", "Commands", ResultTable.Commands(result));
        WriteTimeline(page, result);
        WriteCurve(page, result);
        WriteReasons(page, result);
        WriteServer(page, result);
        WriteHow(page, result);
        return page.Append("</main></body></html>").ToString();
    }

    private static string Introduction(LoadResult result, DateTimeOffset now)
    {
        var about = result.Scenario.About.Length == 0 ? "" : $"{result.Scenario.About.TrimEnd('.')}. ";
        var part = result.Part.Count == 1 ? "" : $", only part {result.Part.Index} of {result.Part.Count}";
        var time = result.Started == default
            ? FormattableString.Invariant($"ended {now:yyyy-MM-dd HH:mm:ss zzz}")
            : FormattableString.Invariant($"started {result.Started.ToOffset(now.Offset):yyyy-MM-dd HH:mm:ss zzz}");
        return $"{about}Run {result.Run.Replace("+", " + ", StringComparison.Ordinal)}{part}, {time}.";
    }

    private static void WriteList(StringBuilder page, string id, string title, IReadOnlyList<string> texts)
    {
        if (texts.Count == 0)
        {
            return;
        }

        page.Append(CultureInfo.InvariantCulture, $"<section id=\"{id}\" class=\"verdict\"><h2>{title}</h2>");
        Html.List(page, texts);
        page.Append("</section>");
    }

    private static void WriteTable(StringBuilder page, string id, string title, ResultTable table)
    {
        if (table.Rows.Length == 0)
        {
            return;
        }

        page.Append(CultureInfo.InvariantCulture, $"<section><h2>{title}</h2>");
        Html.Table(page, id, table);
        page.Append("</section>");
    }

    /// <summary>Returns the terminal's table with the 90th percentile, for which a terminal has no room.</summary>
    private static ResultTable ClientTable(LoadResult result)
    {
        var table = ResultTable.Clients(result);
        var at = Array.IndexOf(table.Columns, "p99 ms");
        var values = result.Operations.Select(group => group.Latency)
            .Select(latency => latency.Count == 0 ? "-" : ResultTable.Milliseconds(latency.Percentile(0.9)));
        string[] Insert(string[] cells, string cell) => [.. cells[..at], cell, .. cells[at..]];

        return table with { Columns = Insert(table.Columns, "p90 ms"), Rows = [.. table.Rows.Zip(values, Insert)] };
    }

    private static void WriteSteps(StringBuilder page, LoadResult result)
    {
        if (result.Steps.Count == 0)
        {
            return;
        }

        // At most about twelve labels fit on the axis.
        var stride = (result.Steps.Count + 11) / 12;
        var marks = result.Steps.Index().Where(step => step.Index % stride == 0).Select(step =>
            (step.Index + 0.0, $"{step.Item.Number}: {ResultTable.Rate(WantedRate(step.Item))}/s"));
        var series = Timed(result).Select(client => OverSteps(result, client))
            .Where(one => one.Points.Any(point => !double.IsNaN(point.Y)));
        page.Append("<section><h2>Latency by step (99th percentile)</h2>");
        new LineChart
        {
            Id = "ramp", XTitle = "step and wanted rate", YTitle = "milliseconds", IsLogarithmic = true,
            XMarks = [.. marks], HasDots = true,
        }.Draw(page, [.. series]);
        Html.Table(page, "steps", ResultTable.Steps(result));
        page.Append("</section>");
    }

    private static double WantedRate(StepTotal step) => step.PerSecond(step.Operations.Sum(group => group.Arrived));

    private static ChartSeries OverSteps(LoadResult result, int client)
    {
        var name = result.Operations[client].Client;
        var points = result.Steps
            .Select(step => step.Operations.FirstOrDefault(group => group.Client == name)?.Latency)
            .Select((latency, at) => (at + 0.0, latency?.Count > 0 ? latency.Percentile(0.99) / 1000.0 : double.NaN));
        return new ChartSeries(name, client % StylesMax, [.. points]);
    }

    private static void WriteComparison(StringBuilder page, Comparison comparison)
    {
        page.Append("<section id=\"comparison\"><h2>Comparison</h2>");
        Html.List(page, [.. comparison.Summaries(), .. comparison.Warnings().Select(text => $"Warning: {text}")]);
        var names = comparison.After.Operations.Concat(comparison.Before.Operations)
            .Select(group => group.Client).Distinct().ToList();
        var before = Curves(comparison.Before).Select(curve => curve with
        {
            Name = $"{curve.Name} (before)", Style = names.IndexOf(curve.Name) % StylesMax, IsDashed = true,
        });
        DrawCurves(page, "compared-percentiles", [.. Curves(comparison.After), .. before]);
        foreach (var (index, table) in ComparisonOutput.Tables(comparison).Index())
        {
            Html.Table(page, $"changes-{index}", table);
        }

        page.Append("<p class=\"soft\">All other sections show the run \"After\".</p></section>");
    }

    private static void WriteTimeline(StringBuilder page, LoadResult result)
    {
        var clients = Timed(result);

        // The last sample may cover only an instant, and would look like a collapse of the rate.
        var endsShort = result.Seconds is [.., var previous, var last] && last.At - previous.At < 0.9;
        var whole = endsShort ? result with { Seconds = [.. result.Seconds.SkipLast(1)] } : result;
        page.Append("<section><h2>Operations completed per second</h2>");
        new LineChart { Id = "throughput", XTitle = "seconds", YTitle = "per second", Events = result.Happenings }
            .Draw(page, [.. clients.Select(client => Over(whole, client, row => row.Done))]);
        page.Append("</section><section><h2>Latency over time (99th percentile of each second)</h2>");
        new LineChart
        {
            Id = "latency", XTitle = "seconds", YTitle = "milliseconds", IsLogarithmic = true,
            Events = result.Happenings, XMost = result.Seconds.Count == 0 ? 1 : result.Seconds[^1].At,
        }.Draw(page, [.. clients.Select(client =>
            Over(result, client, row => row.Done == 0 ? double.NaN : row.P99 / 1000.0))]);
        page.Append("</section>");
        if (result.Happenings.Count > 0)
        {
            page.Append("<section><h2>Events</h2><ul>");
            foreach (var (at, text) in result.Happenings)
            {
                page.Append(CultureInfo.InvariantCulture, $"<li>{at:0.0} s: {Html.Text(text)}</li>");
            }

            page.Append("</ul></section>");
        }
    }

    private static void WriteCurve(StringBuilder page, LoadResult result)
    {
        page.Append("<section><h2>Latency by percentile</h2>");
        DrawCurves(page, "percentiles", [.. Curves(result)]);
        page.Append("</section>");
    }

    /// <summary>Draws latency by percentile, on an axis where 90 %, 99 % and 99.9 % are evenly spaced.</summary>
    private static void DrawCurves(StringBuilder page, string id, ChartSeries[] curves) => new LineChart
    {
        Id = id, XTitle = "percentile", YTitle = "milliseconds", IsLogarithmic = true,
        XMarks = [.. Marks.Select(mark => (-Math.Log10(1 - mark.Share), mark.Text))],
    }.Draw(page, curves);

    private static IEnumerable<ChartSeries> Curves(LoadResult result) => Timed(result)
        .Where(client => result.Operations[client].Latency.Count > 0)
        .Select(client => new ChartSeries(
            result.Operations[client].Client, client % StylesMax, Curve(result.Operations[client].Latency)));

    /// <summary>Returns the curve up to the highest percentile that the number of samples supports.</summary>
    private static (double X, double Y)[] Curve(LatencyHistogram latency)
    {
        var last = Math.Log10(Math.Clamp(latency.Count, 10, 100_000));
        return [.. Enumerable.Range(0, 101).Select(step => step / 100.0 * last)
            .Select(nines => (nines, Math.Max(latency.Percentile(1 - Math.Pow(10, -nines)), 1) / 1000.0))];
    }

    private static void WriteReasons(StringBuilder page, LoadResult result)
    {
        var reasons = result.Reasons.OrderByDescending(reason => reason.Count).Take(ReasonsShown).ToArray();
        page.Append("<section><h2>Errors by reply code</h2>");
        if (reasons.Length == 0)
        {
            page.Append("<p id=\"errors\" class=\"soft\">None.</p></section>");
            return;
        }

        const int row = 22;
        var max = reasons[0].Count;
        page.Append(CultureInfo.InvariantCulture, $"<svg id=\"errors\" viewBox=\"0 0 1040 {(reasons.Length * row) + 6}\">");
        for (var index = 0; index < reasons.Length; index++)
        {
            var reason = reasons[index];
            var width = Math.Max(2, reason.Count / (double)max * 560);
            page.Append(CultureInfo.InvariantCulture,
                $"<text x=\"350\" y=\"{(index * row) + 16}\" text-anchor=\"end\">{Html.Text($"{reason.Client}: {reason.Reason} at {reason.Stage}")}</text><rect class=\"bar err\" x=\"360\" y=\"{(index * row) + 4}\" width=\"{width:0.#}\" height=\"15\" rx=\"2\"/><text class=\"value\" x=\"{366 + width:0.#}\" y=\"{(index * row) + 16}\">{reason.Count:N0}</text>");
        }

        page.Append("</svg></section>");
    }

    private static void WriteServer(StringBuilder page, LoadResult result)
    {
        page.Append("<section><h2>CPU usage of the server and the generator</h2>");
        var isMerged = result.Run.Contains('+', StringComparison.Ordinal);
        var generator = new ChartSeries(
            isMerged ? "busiest generator" : "generator", 6,
            [.. result.Seconds.Select(second => (second.At, second.Busy * 100))]);
        var server = new ChartSeries(
            Servers, 0, [.. result.Seconds.Select(second => (second.At, second.ServerCpu * 100))]);
        var isKnown = result.Seconds.Any(second => !double.IsNaN(second.ServerCpu));
        new LineChart { Id = "cpu", XTitle = "seconds", YTitle = "% of one core", Events = result.Happenings }
            .Draw(page, isKnown ? [server, generator] : [generator]);
        page.Append("</section>");
        if (!isKnown)
        {
            page.Append("<p class=\"soft\">No target has an \"admin\" URL, so the server's CPU and memory usage are unknown.</p>");
            return;
        }

        page.Append("<section><h2>Server memory and open connections</h2>");
        new LineChart { Id = "memory", XTitle = "seconds", YTitle = "MiB resident", Events = result.Happenings }
            .Draw(page, [new ChartSeries(Servers, 0, [.. result.Seconds.Select(second =>
                (second.At, second.ServerMemory == 0 ? double.NaN : second.ServerMemory / 1048576.0))])]);
        new LineChart { Id = "connections", XTitle = "seconds", YTitle = "open connections" }
            .Draw(page, [new ChartSeries(
                "connections", 2, [.. result.Seconds.Select(second => (second.At, (double)second.OpenConnections))])]);
        page.Append("</section>");
    }

    private static void WriteHow(StringBuilder page, LoadResult result)
    {
        page.Append("<section><h2>How this was measured</h2><p>The load is open-loop: clients start at the times set by the scenario's arrival process, whether or not the server has answered earlier clients. Latency is measured from the scheduled start, so it includes any wait caused by a slow server or generator. This avoids coordinated omission. Percentiles come from histogram buckets and are at most 1.6 % too high.</p><ul>");
        foreach (var line in ScenarioText.Explain(result.Scenario))
        {
            page.Append(CultureInfo.InvariantCulture, $"<li>{Html.Text(line)}</li>");
        }

        page.Append(CultureInfo.InvariantCulture, $"</ul><p>Ledger: {Html.Text(result.LedgerPath)}</p></section>");
    }

    /// <summary>Returns the indexes of the clients whose latency is meaningful: all but idle and slow ones.</summary>
    private static int[] Timed(LoadResult result) =>
    [
        .. Enumerable.Range(0, result.Operations.Count)
            .Where(index => result.Operations[index].Kind is not (ClientKind.Idle or ClientKind.Slow)),
    ];

    private static ChartSeries Over(LoadResult result, int client, Func<OperationSecond, double> value) => new(
        result.Operations[client].Client, client % StylesMax,
        [.. result.Seconds.Select(second => (second.At, value(second.Operations[client])))]);

    private static string Style()
    {
        using var stream = typeof(HtmlReport).Assembly.GetManifestResourceStream(
            "MailCluster.LoadTest.Reporting.report.css")!;
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd();
    }
}
