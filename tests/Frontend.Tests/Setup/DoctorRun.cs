using System.Text.Json;
using MailCluster.Frontend.Tests.Cli;
using Xunit;

namespace MailCluster.Frontend.Tests.Setup;

internal sealed record ReportedFinding(string Check, string Status, string Subject, string Message, string? Fix);

/// <summary>The result of "doctor --json".</summary>
internal sealed record DoctorRun(string Status, int Errors, int Warnings, List<ReportedFinding> Findings)
{
    public int Code { get; private init; }

    public List<ReportedFinding> Problems => [.. Findings.Where(one => one.Status is "warning" or "error")];

    /// <summary>Parses a report and checks that its counts add up and that each problem has a fix.</summary>
    public static DoctorRun Of(CommandRun run)
    {
        Assert.Equal("", run.Error);
        var report = JsonSerializer.Deserialize<DoctorRun>(run.Output, JsonSerializerOptions.Web)!;
        Assert.Equal(report.Errors + report.Warnings, report.Problems.Count);
        Assert.Equal(report.Errors > 0, run.Code != 0);
        Assert.All(report.Findings, one => Assert.Equal(one.Status == "ok", string.IsNullOrEmpty(one.Fix)));
        return report with { Code = run.Code };
    }

    /// <summary>Asserts that the check found exactly one problem, and that it mentions the text.</summary>
    public void AssertProblem(string check, string status, string text)
    {
        var problem = Assert.Single(Problems, one => one.Check == check);
        Assert.Contains(text, $"{problem.Subject}: {problem.Message} {problem.Fix}", StringComparison.Ordinal);
        Assert.Equal(status, problem.Status);
    }
}
