using System.CommandLine;
using System.CommandLine.Parsing;
using MailCluster.Admin.Commands;
using MailCluster.LoadTest;
using MailCluster.LoadTest.Judging;
using MailCluster.LoadTest.Reporting;
using MailCluster.LoadTest.Results;

namespace MailCluster.Frontend.Commands;

/// <summary>The options that say where the result of a load test goes.</summary>
internal sealed class LoadOutput
{
    private readonly Option<bool> _json = new("--json")
    {
        Description = "Prints JSON lines instead of text; the last one has the result",
    };

    private readonly Option<string?> _report = new("--report")
    {
        Description = "Writes a self-contained HTML report with charts to this file",
    };

    private readonly Option<string?> _result = new("--result")
    {
        Description = "Writes all measurements to this JSON file, which can be merged and compared with others",
    };

    private readonly Option<string?> _junit = new("--junit")
    {
        Description = "Writes the checks and thresholds to this file as JUnit XML",
    };

    public void AddTo(Command command)
    {
        foreach (var option in new Option[] { _json, _report, _result, _junit })
        {
            command.Options.Add(option);
        }
    }

    public bool IsJson(ParseResult arguments) => arguments.GetValue(_json);

    public bool NamesResultFiles(CommandResult command) =>
        command.GetResult(_result) is not null || command.GetResult(_junit) is not null;

    /// <summary>Fails before the work starts if a file could not be written afterwards.</summary>
    /// <param name="others">Other files of the command, which must not be overwritten.</param>
    public void Probe(ParseResult arguments, params string[] others)
    {
        var used = others.Select(Path.GetFullPath).ToHashSet();
        foreach (var option in new[] { _result, _junit, _report })
        {
            if (arguments.GetValue(option) is not { } path)
            {
                continue;
            }

            OutputFile.Probe(path, $"file of {option.Name}");
            if (!used.Add(Path.GetFullPath(path)))
            {
                throw new LoadFaultException($"{option.Name}: {path} is named twice. Give each file its own name.");
            }
        }
    }

    /// <summary>Writes a preliminary result. <see cref="Finish"/> replaces it, and reports any error.</summary>
    public void SaveEarly(ParseResult arguments, LoadResult result)
    {
        // An existing empty file may be a pipe, which must get only one result.
        if (arguments.GetValue(_result) is { } path && new FileInfo(path) is not { Exists: true, Length: 0 })
        {
            TryWrite(path, _ => ResultFile.Write(path, result), []);
        }
    }

    /// <summary>Writes the files, prints the result, and returns the exit code.</summary>
    public int Finish(ParseResult arguments, LoadResult result, Terminal terminal, TimeProvider time)
    {
        var faults = new List<string>();
        TryWrite(arguments.GetValue(_result), path => ResultFile.Write(path, result), faults);
        TryWrite(arguments.GetValue(_junit), path => JUnitReport.Write(path, result), faults);
        var report = arguments.GetValue(_report);
        var hasReport = TryWrite(report, path => HtmlReport.Write(path, result, time.GetLocalNow()), faults);
        new LoadView(terminal, result.Scenario, IsJson(arguments)).End(result, hasReport ? report : null);

        var judgement = Judgement.Of(result);
        if (faults.Count > 0)
        {
            var code = judgement.Passed ? ExitCode.Usage : judgement.ExitCode;
            throw new CommandException(code, string.Join(Environment.NewLine, faults));
        }

        return judgement.ExitCode;
    }

    /// <summary>A file that cannot be written does not cost the other files or the totals.</summary>
    private static bool TryWrite(string? path, Action<string> write, List<string> faults)
    {
        if (path is null)
        {
            return false;
        }

        try
        {
            write(path);
            return true;
        }
        catch (LoadFaultException fault)
        {
            faults.Add(fault.Message);
            return false;
        }
    }
}
