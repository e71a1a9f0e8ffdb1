using System.CommandLine;
using System.Text;
using MailCluster.Actors;
using MailCluster.Admin.Commands;

namespace MailCluster.Frontend.Commands;

/// <summary>Generates the man page mailcluster(1) from the commands' descriptions, using man(7) macros.</summary>
internal static class ManualPage
{
    public static string Write(RootCommand root)
    {
        var page = new StringBuilder();
        page.Append($".TH MAILCLUSTER 1 \"\" \"MailCluster {Text(ProgramVersion.Text)}\" \"User Commands\"\n");
        page.Append($".SH NAME\nmailcluster \\- {Text(root.Description ?? "")}\n");
        page.Append(".SH SYNOPSIS\n.B mailcluster\n.I command\n[\n.I arguments\n] [\n.I options\n]\n");
        page.Append(".SH COMMANDS\n");
        foreach (var command in root.Subcommands.Where(one => !one.Hidden))
        {
            Append(page, command);
        }

        page.Append("""
            .SH ENVIRONMENT
            .TP
            .B MAILCLUSTER_ADMIN_URL
            The HTTP endpoint of the node that commands connect to.
            .TP
            .B MAILCLUSTER_ADMIN_TOKEN
            The admin token of that node.
            .TP
            .B MailCluster__Section__Key
            Sets any configuration key and overrides the file.
            .SH EXIT STATUS
            0: done. 1: refused, with the reason. 64: the command line is wrong. 66: a file cannot be read or is not what it
            should be. 69: no node answers. 71: the node cannot start, or the store cannot be used. 77: the admin token
            is missing or wrong. 78: the configuration is wrong. 99: a load test did not meet a threshold.

            """.ReplaceLineEndings("\n"));
        return page.ToString();
    }

    private static void Append(StringBuilder page, Command command)
    {
        if (command.Subcommands.Any(one => !one.Hidden))
        {
            page.Append($".SS {Text(CommandExamples.PathOf(command))}\n{Text(command.Description ?? "")}\n");
            AppendOptions(page, command);
            foreach (var one in command.Subcommands.Where(one => !one.Hidden))
            {
                Append(page, one);
            }

            return;
        }

        var arguments = string.Concat(
            command.Arguments.Where(one => !one.Hidden).Select(one => $" {one.Name.ToUpperInvariant()}"));
        page.Append($".SS {Text(CommandExamples.PathOf(command) + arguments)}\n{Text(command.Description ?? "")}\n");
        foreach (var argument in command.Arguments.Where(one => !one.Hidden && one.Description is not null))
        {
            page.Append($".TP\n.I {Text(argument.Name.ToUpperInvariant())}\n{Text(argument.Description!)}\n");
        }

        AppendOptions(page, command);
        page.Append(".PP\n.nf\n");
        foreach (var example in CommandExamples.Of(command))
        {
            page.Append($"{Text(example)}\n");
        }

        page.Append(".fi\n");
    }

    private static void AppendOptions(StringBuilder page, Command command)
    {
        foreach (var option in command.Options.Where(one => !one.Hidden))
        {
            page.Append($".TP\n.B {Text(string.Join(", ", option.Aliases.Prepend(option.Name)))}\n");
            page.Append($"{Text(option.Description ?? "")}\n");
        }
    }

    /// <summary>Escapes backslashes, hyphens, and a leading dot or quote, which are special in roff.</summary>
    private static string Text(string text)
    {
        var escaped = text.ReplaceLineEndings(" ").Replace("\\", "\\e", StringComparison.Ordinal)
            .Replace("-", "\\-", StringComparison.Ordinal);
        return escaped.StartsWith('.') || escaped.StartsWith('\'') ? $"\\&{escaped}" : escaped;
    }
}
