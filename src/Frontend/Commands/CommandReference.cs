using System.CommandLine;
using System.Text;
using MailCluster.Admin.Commands;

namespace MailCluster.Frontend.Commands;

/// <summary>Generates the reference of the commands from the descriptions and examples that --help shows.</summary>
internal static class CommandReference
{
    private const string Notice = "<!-- Generated from the help texts; a test compares the two. -->";

    private const string Introduction = $"""
        # Commands

        {Notice}

        `mailcluster COMMAND --help` and `man mailcluster` show the same text. The options of a group, such as `user`,
        apply to all of its commands. Commands with `--url` use the admin API of a running node.
        [Sizes, durations and times](values.md) describes how to write values such as `8MiB` and `30d`.

        | Command | Purpose |
        |---|---|

        """;

    private static readonly (int Code, string Meaning)[] ExitCodes =
    [
        (ExitCode.Done, "Success."),
        (ExitCode.Refused, "The request was refused, or a check found an error."),
        (ExitCode.Usage, "The command line is wrong."),
        (ExitCode.NoInput, "An input file is missing or has the wrong format."),
        (ExitCode.NoNode, "No node answers, or a load test could not be completed."),
        (ExitCode.Defect, "An internal error. Please report it."),
        (ExitCode.System, "A port, a certificate, the data directory or the database cannot be used."),
        (ExitCode.NotAllowed, "The admin token is missing or wrong."),
        (ExitCode.Configuration, "The configuration is invalid."),
        (LoadTest.Judging.RunExitCode.Threshold, "A load test did not meet a threshold."),
    ];

    /// <summary>Returns all commands on one page.</summary>
    public static string Write(RootCommand root)
    {
        var page = Index(root, static name => $"#{name}");
        foreach (var command in Visible(root.Subcommands))
        {
            Append(page, command, "##", "###");
        }

        return AppendExitCodes(page).ToString();
    }

    /// <summary>Returns an index and a page for each command group, by their paths under docs/.</summary>
    public static Dictionary<string, string> WritePages(RootCommand root)
    {
        var pages = new Dictionary<string, string>
        {
            ["commands.md"] = AppendExitCodes(Index(root, PageOf)).ToString(),
        };
        foreach (var command in Visible(root.Subcommands))
        {
            var page = new StringBuilder();
            Append(page, command, "#", "##");
            page.Append("\nSee also [all commands](../commands.md), [exit codes](../commands.md#exit-codes), and ");
            page.Append($"[sizes, durations and times](../values.md).\n\n{Notice}\n");
            pages[PageOf(command.Name)] = page.ToString().TrimStart();
        }

        return pages;
    }

    private static string PageOf(string group) => $"commands/{group}.md";

    private static StringBuilder Index(RootCommand root, Func<string, string> linkTo)
    {
        var page = new StringBuilder(Introduction.ReplaceLineEndings("\n"));
        foreach (var command in Visible(root.Subcommands))
        {
            page.Append($"| [`{command.Name}`]({linkTo(command.Name)}) | {Text(command.Description)} |\n");
        }

        return page;
    }

    private static StringBuilder AppendExitCodes(StringBuilder page) => page
        .Append("\n## Exit codes\n\n| Code | Meaning |\n|---|---|\n")
        .AppendJoin("", ExitCodes.Select(static row => $"| {row.Code} | {row.Meaning} |\n"));

    private static void Append(StringBuilder page, Command command, string heading, string subheading)
    {
        var path = CommandExamples.PathOf(command);
        var subcommands = Visible(command.Subcommands).ToList();
        page.Append($"\n{heading} {path}\n\n{Text(command.Description).TrimEnd('.')}.\n");
        if (subcommands.Count == 0)
        {
            var arguments = string.Concat(Visible(command.Arguments).Select(static one => $" {Usage(one)}"));
            page.Append($"\nUsage: `mailcluster {path}{arguments} [options]`\n");
        }

        List<string> rows =
        [
            .. Visible(command.Arguments).Select(static one => Row(one.Name.ToUpperInvariant(), one.Description)),
            .. Visible(command.Options).Select(static one =>
                Row(Usage(one), one.Required ? $"Required. {one.Description}" : one.Description)),
        ];
        if (rows.Count > 0)
        {
            page.Append("\n| Argument or option | Description |\n|---|---|\n").AppendJoin("", rows);
        }

        if (subcommands.Count == 0)
        {
            page.Append("\n```sh\n").AppendJoin('\n', CommandExamples.Of(command)).Append("\n```\n");
        }

        foreach (var subcommand in subcommands)
        {
            Append(page, subcommand, subheading, subheading);
        }
    }

    private static IEnumerable<T> Visible<T>(IEnumerable<T> symbols)
        where T : Symbol => symbols.Where(static one => !one.Hidden);

    private static string Usage(Argument argument)
    {
        var name = argument.Name.ToUpperInvariant() + (argument.Arity.MaximumNumberOfValues > 1 ? "..." : "");
        return argument.Arity.MinimumNumberOfValues == 0 ? $"[{name}]" : name;
    }

    private static string Usage(Option option)
    {
        var names = string.Join(", ", option.Aliases.Order(StringComparer.Ordinal).Prepend(option.Name));
        var isFlag = option.ValueType == typeof(bool) || option.Arity.MaximumNumberOfValues == 0;
        return isFlag ? names : $"{names} {(option.HelpName ?? option.Name.TrimStart('-')).ToUpperInvariant()}";
    }

    private static string Row(string name, string? description) =>
        $"| `{name.Replace("|", "\\|", StringComparison.Ordinal)}` | {Text(description)} |\n";

    /// <summary>Help texts are plain text, so characters that mean something in Markdown are escaped.</summary>
    private static string Text(string? text) => string.Concat((text ?? "").ReplaceLineEndings(" ").Select(
        static c => c is '\\' or '|' or '*' or '<' or '[' or '$' or '~' ? $"\\{c}" : $"{c}"));
}
