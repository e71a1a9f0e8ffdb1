using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Commands;
using Spectre.Console;
using Xunit;

namespace MailCluster.Frontend.Tests.Cli;

public sealed class HelpTests
{
    private static readonly RootCommand Root = CommandLine.Make(
        new Terminal(TextReader.Null, TextWriter.Null, TextWriter.Null, isInteractive: false));

    public static TheoryData<string> Commands =>
        [.. Below(Root).Where(command => command.Subcommands.Count == 0).Select(CommandExamples.PathOf)];

    /// <summary>A new command must call SetExamples.</summary>
    [Theory]
    [MemberData(nameof(Commands))]
    public async Task Help_ends_with_valid_examples(string path)
    {
        var help = (await CommandRun.AsPersonAsync(null, [.. path.Split(' '), "--help"])).Output;

        var examples = help[help.IndexOf("\nExamples:\n", StringComparison.Ordinal)..].Trim().Split("\n  ").Skip(1);
        Assert.NotEmpty(examples);
        Assert.All(examples, example =>
        {
            Assert.StartsWith($"mailcluster {path}", example, StringComparison.Ordinal);

            // The parser only understands double quotes, and redirections are handled by the shell.
            var words = example.Split(" > ")[0].Split(" < ")[0].Replace('\'', '"');
            Assert.Empty(Root.Parse(words["mailcluster ".Length..]).Errors);
        });
    }

    /// <summary>A new command must be added to CommandOverview.</summary>
    [Fact]
    public async Task The_overview_lists_every_command_once_under_a_heading()
    {
        var help = (await CommandRun.AsPersonAsync(null, "--help")).Output;

        var groups = help.Split("\n\n").Skip(2)
            .TakeWhile(static part => !part.StartsWith("Examples:", StringComparison.Ordinal))
            .Select(static part => part.Split('\n')).ToArray();
        Assert.All(groups, lines => Assert.EndsWith(":", lines[0], StringComparison.Ordinal));
        Assert.Equal(
            Root.Subcommands.Where(static one => !one.Hidden).Select(static one => one.Name).Order(),
            groups.SelectMany(static lines => lines.Skip(1)).Select(static line => line.Trim().Split(' ')[0]).Order());
    }

    [Fact]
    public void Every_command_and_option_is_described() =>
        Assert.Empty(
            Below(Root).SelectMany(command => command.Options.Cast<Symbol>().Prepend(command))
                .Where(one => string.IsNullOrEmpty(one.Description)).Select(one => one.Name));

    [Theory]
    [InlineData("mailcluster us", "user")]
    [InlineData("mailcluster user pas", "passwd")]
    [InlineData("mailcluster user passwd --pass", "--password-stdin")]
    [InlineData("mailcluster completion z", "zsh")]
    public async Task Completion_suggests_the_next_arguments(string line, string word)
    {
        var suggested = await CommandRun.AsPersonAsync(null, $"[suggest:{line.Length}]", line);

        Assert.Contains(word, suggested.Output.Split('\n'));
    }

    [Fact]
    public async Task The_man_page_has_every_command()
    {
        var page = (await CommandRun.AsPersonAsync(null, "docs", "man")).Output;

        Assert.StartsWith(".TH MAILCLUSTER 1", page, StringComparison.Ordinal);
        Assert.All(
            Below(Root).Where(command => command.Subcommands.Count == 0), command => Assert.Contains(
                $"\n.SS {CommandExamples.PathOf(command).Replace("-", "\\-", StringComparison.Ordinal)}", page,
                StringComparison.Ordinal));
    }

    [Fact]
    public void A_table_fits_80_columns_and_says_what_it_left_out()
    {
        using var output = new StringWriter { NewLine = "\n" };
        var terminal = new Terminal(TextReader.Null, output, TextWriter.Null, isInteractive: true);
        terminal.Ansi.Profile.Width = 80;

        terminal.Table(
            ["Id", "Sender", "Recipient", "Last error"],
            [["42", new string('s', 40), "ann@example.test", new string('e', 30)]], "", "Sender");

        var lines = output.ToString().Split('\n');
        Assert.All(lines, line => Assert.True(line.GetCellWidth() <= 80, line));
        Assert.Contains(lines, line => line.Contains("ann@example.test", StringComparison.Ordinal));
        Assert.Contains("Columns hidden to fit the terminal: Sender. Use --json to see all.", lines);
    }

    private static IEnumerable<Command> Below(Command command) =>
        command.Subcommands.Where(one => !one.Hidden).SelectMany(one => Below(one).Prepend(one));
}
