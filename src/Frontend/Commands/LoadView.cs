using System.Globalization;
using System.Threading.Channels;
using MailCluster.Admin.Commands;
using MailCluster.LoadTest;
using MailCluster.LoadTest.Ledgers;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Reporting;
using MailCluster.LoadTest.Scenarios;
using Spectre.Console;

namespace MailCluster.Frontend.Commands;

/// <summary>
/// Shows the progress of a load run: a live table on a terminal, otherwise one text or JSON line per second.
/// </summary>
internal sealed class LoadView(Terminal terminal, Scenario? scenario, bool json)
{
    private const int RowsMax = 1024;

    /// <summary>
    /// Written by the load loop. If the terminal is slow, rows are dropped so that the load is not delayed.
    /// </summary>
    private readonly Channel<RunSecond> _seconds = Channel.CreateBounded<RunSecond>(
        new BoundedChannelOptions(RowsMax) { FullMode = BoundedChannelFullMode.DropOldest });

    public void Second(RunSecond second) => _seconds.Writer.TryWrite(second);

    public void Happened(string text)
    {
        if (json)
        {
            terminal.Line(LoadJsonLines.Happened(text));
        }
        else if (!terminal.IsInteractive)
        {
            terminal.Line(text);
        }
    }

    public async Task<LoadResult> ShowAsync(Func<Task<LoadResult>> run)
    {
        var showing = json || !terminal.IsInteractive ? PrintAsync() : DrawAsync();
        try
        {
            return await run();
        }
        finally
        {
            _seconds.Writer.Complete();
            await showing;
        }
    }

    public void End(LoadResult result, string? report)
    {
        if (json)
        {
            terminal.Line(LoadJsonLines.End(result));
            return;
        }

        terminal.Line("");
        var seconds = result.Seconds.Count == 0 ? 0 : result.Seconds[^1].At;
        ShowTotals([.. result.Operations.Select(operation => Cells(operation, seconds))]);
        foreach (var reason in result.Reasons.Take(20))
        {
            terminal.Line(string.Create(
                CultureInfo.InvariantCulture,
                $"{reason.Client}: {reason.Count:N0} times {reason.Reason} at {reason.Stage}"));
        }

        // The live table has no room for events.
        foreach (var (at, text) in result.Happenings.Take(terminal.IsInteractive ? 20 : 0))
        {
            terminal.Line(string.Create(CultureInfo.InvariantCulture, $"At {at:0} s: {text}"));
        }

        foreach (var contradiction in result.Contradictions.Take(20))
        {
            terminal.Line($"Contradiction: {contradiction}");
        }

        foreach (var bottleneck in result.Bottlenecks)
        {
            terminal.Line(bottleneck);
        }

        terminal.Line("Latency is measured from each client's scheduled start, even if it started late.");
        if (report is not null)
        {
            terminal.Line($"The report is in {report}.");
        }

        if (result.Verdict is { } verdict)
        {
            Show(verdict);
        }
        else
        {
            terminal.Line(
                "The mailboxes were not checked. To check them, run \"mailcluster load --check "
                + $"{result.LedgerPath}\".");
        }
    }

    public void Show(LedgerVerdict verdict)
    {
        if (json)
        {
            terminal.Line(LoadJsonLines.Verdict(verdict));
            return;
        }

        foreach (var finding in verdict.Findings.Take(20))
        {
            terminal.Line($"{finding.Kind}: {finding.Text}");
        }

        terminal.Line($"Ledger {verdict.Path}:");
        if (terminal.IsInteractive)
        {
            terminal.Ansi.Write(new Text(
                $"{verdict}\n", new Style(verdict.IsGreen ? Color.Green : Color.Red, decoration: Decoration.Bold)));
        }
        else
        {
            terminal.Line(verdict.ToString());
        }
    }

    /// <summary>Prints the totals. The table has no borders, so that ten columns fit into 80 characters.</summary>
    private void ShowTotals(string[][] rows)
    {
        string[] columns = ["Client", "Arrived", "Done", "Failed", "Left", "per s", "p50 ms", "p99 ms", "p99.9 ms", "max ms"];
        if (!terminal.IsInteractive)
        {
            terminal.Table(columns, rows, "");
            return;
        }

        var table = new Table { Border = TableBorder.None };
        foreach (var column in columns)
        {
            table.AddColumn(new TableColumn(new Text(column, new Style(decoration: Decoration.Bold)))
            {
                Alignment = column == "Client" ? Justify.Left : Justify.Right,
                Padding = new Padding(0, 0, 1, 0),
                NoWrap = true,
            });
        }

        foreach (var row in rows)
        {
            table.AddRow(row.Select(cell => new Text(cell)));
        }

        terminal.Ansi.Write(table);
    }

    private async Task PrintAsync()
    {
        await foreach (var second in _seconds.Reader.ReadAllAsync())
        {
            terminal.Line(json ? LoadJsonLines.Second(second) : Line(second));
        }
    }

    private Task DrawAsync() => terminal.Ansi.Live(Draw(null)).StartAsync(async live =>
    {
        await foreach (var second in _seconds.Reader.ReadAllAsync())
        {
            live.UpdateTarget(Draw(second));
        }
    });

    private Table Draw(RunSecond? second)
    {
        var table = new Table
        {
            Border = TableBorder.Rounded,
            Title = new TableTitle(Markup.Escape(second is null
                ? $"{scenario?.Name}: getting ready"
                : string.Create(CultureInfo.InvariantCulture,
                    $"{scenario?.Name}: {second.At:0} of {scenario?.Duration.TotalSeconds:0} s, {second.OpenConnections} connections, generator {second.Busy * 100:0} %{Server(second)}"))),
        };
        foreach (var column in new[] { "Client", "wanted/s", "done/s", "failed/s", "open", "p50 ms", "p99 ms", "max ms" })
        {
            table.AddColumn(new TableColumn(column) { Alignment = column == "Client" ? Justify.Left : Justify.Right });
        }

        foreach (var row in second?.Operations ?? [])
        {
            table.AddRow(
                new Text(row.Client), Number(row.Arrived), Number(row.Done),
                new Text(row.Failed.ToString("N0", CultureInfo.InvariantCulture),
                    new Style(row.Failed > 0 ? Color.Red : Color.Default)),
                Number(row.InFlight), new Text(Milliseconds(row.P50)), new Text(Milliseconds(row.P99)),
                new Text(Milliseconds(row.Max)));
        }

        return table;
    }

    private static string Line(RunSecond second)
    {
        var clients = second.Operations.Select(row => string.Create(CultureInfo.InvariantCulture,
            $"{row.Client} {row.Done}/s ({row.Failed} failed, {row.InFlight} open, p99 {Milliseconds(row.P99)} ms)"));
        return string.Create(CultureInfo.InvariantCulture,
            $"{second.At,5:0} s: {string.Join("; ", clients)}; {second.OpenConnections} connections; generator {second.Busy * 100:0} %{Server(second)}");
    }

    private static string Server(RunSecond second) => double.IsNaN(second.ServerCpu) ? ""
        : string.Create(CultureInfo.InvariantCulture,
            $"; server {second.ServerCpu * 100:0} %, {second.ServerMemory / 1048576.0:0} MiB");

    private static string[] Cells(OperationTotal operation, double seconds) =>
    [
        operation.Client, Whole(operation.Arrived), Whole(operation.Done), Whole(operation.Failed),
        Whole(operation.LeftOver + operation.NotBegun),
        (operation.Done / Math.Max(1, seconds)).ToString("0.0", CultureInfo.InvariantCulture),
        Milliseconds(operation.Latency.Percentile(0.5)), Milliseconds(operation.Latency.Percentile(0.99)),
        Milliseconds(operation.Latency.Percentile(0.999)), Milliseconds(operation.Latency.Max),
    ];

    private static Text Number(long number) => new(Whole(number));

    private static string Whole(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    private static string Milliseconds(long microseconds) =>
        (microseconds / 1000.0).ToString("0.00", CultureInfo.InvariantCulture);
}
