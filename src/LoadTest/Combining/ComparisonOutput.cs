using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.LoadTest.Judging;
using MailCluster.LoadTest.Reporting;

namespace MailCluster.LoadTest.Combining;

/// <summary>Formats a comparison as tables, for the terminal and the HTML report, and as JSON.</summary>
internal static class ComparisonOutput
{
    /// <summary>Returns the tables that have rows: of the groups, of their commands and of the steps.</summary>
    public static List<ResultTable> Tables(Comparison comparison)
    {
        var changes = comparison.Changes();
        var groups = changes.Where(change => change.Figure is { Command: null, Step: null });
        var commands = changes.Where(change => change.Figure.Command is not null && !IsWithoutErrors(change));
        var steps = changes.Where(change => change.Figure.Step is not null && !IsWithoutErrors(change));
        ResultTable[] tables =
        [
            Table(groups, ["Client"], figure => [figure.Client ?? "(all)"]),
            Table(commands, ["Client", "Command"], figure => [figure.Client!, figure.Command!]),
            Table(steps, ["Step", "Client"], figure => [ResultTable.Whole(figure.Step!.Value), figure.Client!]),
        ];
        return [.. tables.Where(table => table.Rows.Length > 0)];
    }

    public static string Json(Comparison comparison) => new JsonObject
    {
        ["before"] = Json(comparison.BeforeName, comparison.Before),
        ["after"] = Json(comparison.AfterName, comparison.After),
        ["warnings"] = new JsonArray([.. comparison.Warnings().Select(warning => JsonValue.Create(warning))]),
        ["figures"] = new JsonArray([.. comparison.Changes().Select(Json)]),
    }.ToJsonString();

    private static JsonObject Json(string file, LoadResult result) => new()
    {
        ["file"] = file,
        ["run"] = result.Run,
        ["passed"] = Judgement.Of(result).Passed,
    };

    private static JsonObject Json(FigureChange change) => new()
    {
        ["client"] = change.Figure.Client,
        ["command"] = change.Figure.Command,
        ["step"] = change.Figure.Step,
        ["measure"] = JsonNamingPolicy.CamelCase.ConvertName(change.Figure.Measure.ToString()),
        ["before"] = change.Before,
        ["after"] = change.After,
    };

    private static bool IsWithoutErrors(FigureChange change) =>
        change is { Figure.Measure: Measure.ErrorPercent, Before: 0 or null, After: 0 or null };

    private static ResultTable Table(IEnumerable<FigureChange> changes, string[] labels, Func<Figure, string[]> names)
    {
        string[] Row(FigureChange change) =>
        [
            .. names(change.Figure), Name(change.Figure.Measure), Value(change.Figure.Measure, change.Before),
            Value(change.Figure.Measure, change.After), Difference(change),
        ];

        return new([.. labels, "Measure", "Before", "After", "Change"], labels.Length + 1, [.. changes.Select(Row)]);
    }

    private static string Name(Measure measure) => measure switch
    {
        Measure.PerSecond => "per s",
        Measure.ErrorPercent => "errors %",
        Measure.P50 => "p50 ms",
        Measure.P99 => "p99 ms",
        Measure.Capacity => "capacity per s",
        _ => "server CPU ms per operation",
    };

    private static string Value(Measure measure, double? value) => value switch
    {
        null => "-",
        { } rate when measure is Measure.PerSecond or Measure.Capacity => ResultTable.Rate(rate),
        { } number => number.ToString("0.00", CultureInfo.InvariantCulture),
    };

    /// <summary>Errors change by percentage points, because they often start from 0.</summary>
    private static string Difference(FigureChange change)
    {
        if (change is not { Before: { } before, After: { } after })
        {
            return "-";
        }

        if (change.Figure.Measure == Measure.ErrorPercent)
        {
            return string.Create(CultureInfo.InvariantCulture, $"{after - before:+0.00;-0.00;0.00} points");
        }

        return before == 0
            ? "-"
            : string.Create(CultureInfo.InvariantCulture, $"{(after - before) / before * 100:+0.0;-0.0;0.0} %");
    }
}
