using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.LoadTest;
using MailCluster.LoadTest.Combining;
using MailCluster.LoadTest.Reporting;
using MailCluster.LoadTest.Results;

namespace MailCluster.Frontend.Commands;

/// <summary>The "load-compare" command. It shows how two load tests differ, and does not judge the change.</summary>
internal sealed class LoadCompareCommand
{
    private readonly Argument<string> _before = new("before")
    {
        Description = "The --result file of the run to compare with",
    };

    private readonly Argument<string> _after = new("after") { Description = "The --result file of the new run" };

    private readonly Option<string?> _report = new("--report")
    {
        Description = "Writes the new run's HTML report, with the comparison, to this file",
    };

    private readonly Option<bool> _json = new("--json") { Description = "Prints a JSON object" };

    private readonly Terminal _terminal;
    private readonly TimeProvider _time;

    private LoadCompareCommand(Terminal terminal, TimeProvider time)
    {
        _terminal = terminal;
        _time = time;
    }

    public static Command Make(Terminal terminal, TimeProvider time)
    {
        var compare = new LoadCompareCommand(terminal, time);
        var command = new Command("load-compare", "Compares the rates, errors and latencies of two load tests")
        {
            compare._before, compare._after, compare._report, compare._json,
        };
        command.SetExamples("load-compare before.json after.json --report change.html");
        command.SetAction(compare.Run);
        return command;
    }

    private int Run(ParseResult arguments)
    {
        try
        {
            var before = arguments.GetRequiredValue(_before);
            var after = arguments.GetRequiredValue(_after);
            var comparison = new Comparison(before, ResultFile.Read(before), after, ResultFile.Read(after));
            if (arguments.GetValue(_report) is { } report)
            {
                WriteReport(report, comparison);
            }

            Show(comparison, arguments.GetValue(_json));
            return ExitCode.Done;
        }
        catch (LoadFaultException fault)
        {
            throw new CommandException(ExitCode.Usage, fault.Message);
        }
    }

    private void WriteReport(string path, Comparison comparison)
    {
        OutputFile.Probe(path, "report");
        string[] inputs = [comparison.BeforeName, comparison.AfterName];
        if (inputs.Select(Path.GetFullPath).Contains(Path.GetFullPath(path)))
        {
            throw new LoadFaultException($"{_report.Name}: {path} is one of the results. Name another file.");
        }

        HtmlReport.Write(path, comparison, _time.GetLocalNow());
    }

    private void Show(Comparison comparison, bool isJson)
    {
        if (isJson)
        {
            _terminal.Line(ComparisonOutput.Json(comparison));
            return;
        }

        var view = new LoadView(_terminal, null, json: false);
        foreach (var table in ComparisonOutput.Tables(comparison))
        {
            view.Show(table);
        }

        _terminal.Line("");
        foreach (var summary in comparison.Summaries())
        {
            _terminal.Line(summary);
        }

        foreach (var warning in comparison.Warnings())
        {
            _terminal.Line($"Warning: {warning}");
        }
    }
}
