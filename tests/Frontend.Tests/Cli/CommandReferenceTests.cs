using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Commands;
using Xunit;

namespace MailCluster.Frontend.Tests.Cli;

public sealed class CommandReferenceTests
{
    [Fact]
    public void The_command_reference_matches_the_generated_text() =>
        GeneratedDocument.AssertAre("commands", Pages());

    [Fact]
    public async Task The_single_page_has_the_usage_lines_of_all_pages()
    {
        var printed = (await CommandRun.AsPersonAsync(null, "docs", "commands")).Output;

        Assert.Contains("Usage: `mailcluster user add ADDRESS [options]`", UsageLines(printed));
        Assert.Equal(UsageLines(string.Concat(Pages().Values)), UsageLines(printed));
    }

    [Fact]
    public void Nested_commands_are_listed_with_their_usage_and_hidden_ones_are_not()
    {
        var add = new Command("add", "Adds an alias")
        {
            new Argument<string[]>("targets") { Arity = ArgumentArity.OneOrMore, Description = "a|b or *@<domain>" },
            new Option<int>("--limit") { Description = "The limit.", Required = true },
            new Option<bool>("--secret") { Hidden = true },
        };

        var lines = CommandReference.Write(new RootCommand { new Command("alias", "Manages aliases") { add } })
            .Split('\n');

        Assert.Contains("Usage: `mailcluster alias add TARGETS... [options]`", lines);
        Assert.Contains(@"| `TARGETS` | a\|b or \*@\<domain> |", lines);
        Assert.Contains("| `--limit LIMIT` | Required. The limit. |", lines);
        Assert.DoesNotContain(lines, line => line.Contains("--secret", StringComparison.Ordinal));
    }

    private static Dictionary<string, string> Pages()
    {
        var terminal = new Terminal(TextReader.Null, TextWriter.Null, TextWriter.Null, isInteractive: false);
        return CommandReference.WritePages(CommandLine.Make(terminal));
    }

    private static string[] UsageLines(string text) =>
        [.. text.Split('\n').Where(line => line.StartsWith("Usage: ", StringComparison.Ordinal)).Order()];
}
