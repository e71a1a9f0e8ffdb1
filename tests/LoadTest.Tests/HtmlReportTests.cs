using MailCluster.LoadTest.Reporting;
using MailCluster.LoadTest.Results;
using Xunit;
using static MailCluster.LoadTest.Tests.SampleResults;

namespace MailCluster.LoadTest.Tests;

public sealed class HtmlReportTests
{
    [Fact]
    public void A_failed_threshold_leaves_nothing_green()
    {
        var page = HtmlReport.Make(Whole(milliseconds: 150), Start);

        Assert.Contains("The run failed", page, StringComparison.Ordinal);
        Assert.Matches("&lt;mx&gt; p99 &lt;= 100 ms</td><td[^>]*>NOT MET", page);
        Assert.DoesNotMatch("verdict green|is green|<mx>", page);
    }

    [Fact]
    public void The_rate_of_an_interrupted_run_is_that_of_the_seconds_that_it_lasted()
    {
        var scenario = SampleResults.Scenario with { Duration = TimeSpan.FromHours(1) };
        var page = HtmlReport.Make(Whole(50) with { Scenario = scenario, IsInterrupted = true, Verdict = null }, Start);

        Assert.Matches("id=\"clients\"((?!</table>).)*<td>50.0</td>", page);
        Assert.Contains("The run was interrupted", page, StringComparison.Ordinal);
        Assert.Contains("The mailboxes were not checked", page, StringComparison.Ordinal);
    }

    [Fact]
    public void Commands_steps_and_the_capacity_are_shown()
    {
        var page = HtmlReport.Make(Whole() with { Capacity = new Capacity(1, 50, 1, ["Too slow."]) }, Start);

        Assert.Matches("id=\"commands\"((?!</table>).)*RCPT", page);
        Assert.Matches("id=\"steps\"((?!</table>).)*10-20", page);
        Assert.Matches("id=\"capacity\"((?!</section>).)*50.0 operations per second", page);
    }

    [Fact]
    public void A_run_that_ended_at_once_has_a_report_without_invalid_numbers()
    {
        var result = Whole(0) with { Seconds = [], Verdict = null, CheckFault = "No <server>." };
        var page = HtmlReport.Make(result with { Steps = [result.Steps[0] with { To = 0 }] }, Start);

        Assert.Contains("No &lt;server&gt;. This report does not show", page, StringComparison.Ordinal);
        Assert.DoesNotMatch("NaN|Infinity", page);
    }
}
