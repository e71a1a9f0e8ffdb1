using System.Globalization;
using System.Text;
using System.Xml.Linq;
using MailCluster.LoadTest.Judging;
using MailCluster.LoadTest.Results;

namespace MailCluster.LoadTest.Reporting;

/// <summary>Writes a run's criteria as JUnit XML, with one test case for each.</summary>
internal static class JUnitReport
{
    public static void Write(string path, LoadResult result) =>
        OutputFile.Write(path, "JUnit report", Encoding.UTF8.GetBytes(Make(result)));

    public static string Make(LoadResult result)
    {
        var name = Printable(result.Scenario.Name);
        if (result.Part.Count > 1)
        {
            name += $" part {result.Part.Index}";
        }

        var criteria = Judgement.Of(result).Criteria;
        var errors = criteria.Count(criterion => criterion.ExitCode == RunExitCode.Incomplete);
        var failures = criteria.Count(criterion => criterion.ExitCode != RunExitCode.Passed) - errors;
        XAttribute[] totals =
        [
            new("name", name),
            new("tests", criteria.Count),
            new("failures", failures),
            new("errors", errors),
            new("time", result.Elapsed.ToString("0.000", CultureInfo.InvariantCulture)),
        ];
        var suite = new XElement(
            "testsuite",
            totals,
            new XAttribute("skipped", criteria.Count(criterion => criterion.IsSkipped)),
            new XAttribute("timestamp", result.Started.UtcDateTime.ToString("s", CultureInfo.InvariantCulture)),
            criteria.Select(criterion => TestCase(name, criterion)));
        return $"<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{new XElement("testsuites", totals, suite)}\n";
    }

    private static XElement TestCase(string suite, Criterion criterion)
    {
        var text = Printable(criterion.Text);
        var message = new XAttribute("message", text);
        var outcome = criterion switch
        {
            { IsSkipped: true } => new XElement("skipped", message),
            { ExitCode: RunExitCode.Passed } => new XElement("system-out", text),
            { ExitCode: RunExitCode.Incomplete } => new XElement("error", message, text),
            _ => new XElement("failure", message, text),
        };
        return new XElement(
            "testcase",
            new XAttribute("classname", $"{suite}.{criterion.Kind}"),
            new XAttribute("name", Printable(criterion.Name)),
            new XAttribute("time", 0),
            outcome);
    }

    /// <summary>XML cannot hold most control characters, and a server's response may contain them.</summary>
    private static string Printable(string text) =>
        string.Concat(text.Select(letter => char.IsControl(letter) || letter >= '\uFFFE' ? ' ' : letter));
}
