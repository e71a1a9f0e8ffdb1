using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Conformance;

namespace MailCluster.Frontend.Commands;

/// <summary>Runs the conformance checks against any mail server and prints the result of each.</summary>
internal static class ConformanceCommand
{
    public static Command Make(Terminal terminal, TimeProvider time)
    {
        var target = new TargetOptions();
        var only = new Option<string[]>("--only")
        {
            Description = "Runs only the checks with these ids, such as OXSMTP-EV-07. Default: all checks.",
            AllowMultipleArgumentsPerToken = true,
        };
        var json = new Option<bool>("--json") { Description = "Prints the results as a JSON array" };
        var markdown = new Option<bool>("--markdown") { Description = "Prints the results as a Markdown table" };
        var command = new Command(
            "conformance",
            "Tests any mail server against the protocol requirements that a client can observe. Exits with 0 if no "
            + "check fails, 1 if one does, and 69 if the server cannot be reached.") { only, json, markdown };
        target.AddTo(command);
        command.SetExamples("conformance --target 127.0.0.1:2525 --recipient ann@example.test");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            var ids = arguments.GetValue(only) ?? [];
            var unknown = ids.Where(id => Row.All.All(row => row.Id != id)).ToArray();
            if (unknown.Length > 0)
            {
                throw new CommandException(ExitCode.Usage, $"Unknown check id: {string.Join(", ", unknown)}");
            }

            var inspection = new Inspection(target.Read(arguments, terminal), time);
            var judgements = await RunAsync(inspection, ids, terminal, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(Views(judgements), JudgementJson.Default.ListJudgementView);
            }
            else if (arguments.GetValue(markdown))
            {
                Markdown(terminal, judgements);
            }
            else
            {
                Table(terminal, judgements);
            }

            return judgements.Any(row => row.Finding.Verdict == Verdict.Fail) ? ExitCode.Refused : ExitCode.Done;
        });
        return command;
    }

    private static async Task<IReadOnlyList<Judgement>> RunAsync(
        Inspection inspection, string[] ids, Terminal terminal, CancellationToken cancellationToken)
    {
        try
        {
            return await inspection.RunAsync(ids, row => Progress(terminal, row), cancellationToken);
        }
        catch (UnreachableTargetException unreachable)
        {
            throw new CommandException(ExitCode.NoNode, unreachable.Message);
        }
    }

    private static void Progress(Terminal terminal, Row row)
    {
        if (terminal.IsInteractive)
        {
            terminal.Error.WriteLine($"{row.Id}: {row.Expected}");
        }
    }

    private static List<JudgementView> Views(IEnumerable<Judgement> judgements) =>
    [
        .. judgements.Select(judged => new JudgementView(
            judged.Row.Id, judged.Row.Clause, judged.Row.Expected, judged.Finding.Seen, judged.Verdict)),
    ];

    private static void Table(Terminal terminal, IReadOnlyList<Judgement> judgements)
    {
        terminal.Table(
            ["ID", "Clause", "Expected", "Seen", "Verdict"],
            [.. Views(judgements).Select(row => new[] { row.Id, row.Clause, row.Expected, row.Seen, row.Verdict })],
            "No rows.");
        terminal.Line(Summary(judgements));
    }

    /// <summary>Prints a Markdown table. Cells are escaped, because "|" and "&lt;" have a meaning there.</summary>
    private static void Markdown(Terminal terminal, IReadOnlyList<Judgement> judgements)
    {
        terminal.Line("| ID | clause | expected | seen | verdict |");
        terminal.Line("| --- | --- | --- | --- | --- |");
        foreach (var row in Views(judgements))
        {
            string[] cells = [row.Id, row.Clause, row.Expected, row.Seen, row.Verdict];
            terminal.Line($"| {string.Join(" | ", cells.Select(Cell))} |");
        }

        terminal.Line("");
        terminal.Line(Summary(judgements));
    }

    private static string Cell(string text) =>
        text.Replace("|", "\\|", StringComparison.Ordinal).Replace("<", "&lt;", StringComparison.Ordinal)
            .Replace("*", "\\*", StringComparison.Ordinal);

    private static string Summary(IReadOnlyList<Judgement> judgements) =>
        $"{judgements.Count} rows: " + string.Join(", ", judgements.GroupBy(judged => judged.Finding.Verdict)
            .OrderBy(group => group.Key).Select(group => $"{group.Count()} {group.First().Verdict}"));
}
