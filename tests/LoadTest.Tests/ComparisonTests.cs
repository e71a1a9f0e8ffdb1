using System.Text.Json.Nodes;
using MailCluster.LoadTest.Combining;
using MailCluster.LoadTest.Results;
using Xunit;
using static MailCluster.LoadTest.Tests.SampleResults;

namespace MailCluster.LoadTest.Tests;

public sealed class ComparisonTests
{
    [Fact]
    public void Groups_commands_and_steps_are_compared()
    {
        var comparison = new Comparison("a.json", Whole(50, 100), "b.json", Whole(40, 150));

        var rows = Rows(comparison);
        Assert.Contains("<mx>|per s|50.0|40.0|-20.0 %", rows);
        Assert.Contains("<mx>|errors %|0.00|0.00|0.00 points", rows);
        Assert.Contains("<mx>|RCPT|p99 ms|100.00|150.00|+50.0 %", rows);
        Assert.Contains("2|<mx>|p50 ms|100.00|150.00|+50.0 %", rows);
        Assert.Contains("(all)|server CPU ms per operation|30.00|37.50|+25.0 %", rows);
        Assert.Empty(comparison.Warnings());
        var json = JsonNode.Parse(ComparisonOutput.Json(comparison))!;
        Assert.True(json["before"]!["passed"]!.GetValue<bool>());
        Assert.False(json["after"]!["passed"]!.GetValue<bool>());
    }

    [Fact]
    public void A_run_in_which_nothing_succeeded_does_not_look_faster()
    {
        var refused = Whole(0);
        refused = refused with { Operations = [refused.Operations[0] with { Arrived = 10, Failed = 10 }] };

        var rows = Rows(new Comparison("a.json", Whole(), "b.json", refused));

        Assert.Contains("<mx>|p99 ms|10.00|-|-", rows);
        Assert.Contains("<mx>|errors %|0.00|100.00|+100.00 points", rows);
    }

    [Fact]
    public void A_comparison_keeps_figures_of_only_one_run_and_warns_of_different_scenarios()
    {
        var other = Part(1) with
        {
            Scenario = SampleResults.Scenario with { Seed = 2 },
            Commands = [],
            Capacity = new Capacity(1, 80, 1, []),
            IsInterrupted = true,
        };
        var comparison = new Comparison("a.json", Whole(), "b.json", other);

        Assert.Contains("<mx>|RCPT|p50 ms|10.00|-|-", Rows(comparison));
        Assert.Contains("(all)|capacity per s|-|80.0|-", Rows(comparison));
        Assert.Equal(
            [
                "The scenarios differ in: seed.", "b.json is only one of 2 parts. Merge them with load-merge first.",
                "b.json is the result of an incomplete run.",
            ],
            comparison.Warnings());
    }

    private static string[] Rows(Comparison comparison) =>
        [.. ComparisonOutput.Tables(comparison).SelectMany(table => table.Rows).Select(row => string.Join('|', row))];
}
