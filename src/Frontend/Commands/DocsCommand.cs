using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Frontend.Commands;

/// <summary>
/// Prints the reference pages and the man page, which are generated from the program. The command is hidden, because
/// only developers and packagers need it.
/// </summary>
internal static class DocsCommand
{
    public static Command Make(Terminal terminal, Func<RootCommand> root)
    {
        var configuration = new Command("configuration", "docs/configuration.md");
        configuration.SetAction(_ => terminal.Output.Write(ConfigurationDocument.Write()));
        var metrics = new Command("metrics", "docs/metrics.md");
        metrics.SetAction(async (_, _) => terminal.Output.Write(await MetricsDocument.WriteAsync()));
        var commands = new Command("commands", "All commands, on one page");
        commands.SetAction(_ => terminal.Output.Write(CommandReference.Write(root())));
        var manual = new Command("man", "mailcluster.1, for man(1)");
        manual.SetAction(_ => terminal.Output.Write(ManualPage.Write(root())));
        return new Command("docs", "Prints the documentation that is generated from the program")
        {
            configuration, metrics, commands, manual,
        };
    }
}
