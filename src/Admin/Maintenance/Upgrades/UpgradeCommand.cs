using System.CommandLine;
using MailCluster.Actors;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Maintenance.Upgrades;

/// <summary>The "upgrade" commands that need a running node.</summary>
internal static class UpgradeCommand
{
    public const string Name = "upgrade";

    public static void AddTo(AdminCommands commands) =>
        commands.AddGroup(Name, "Checks, shows and finishes an upgrade", Status, Finish);

    private static Command Status(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForObject(terminal);
        var command = new Command("status", "Shows whether you can still go back to the previous version") { json };
        command.SetExamples("upgrade status");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = await ReadAsync(client, cancellationToken);
            json.PrintOr(arguments, view, UpgradeJson.Default.UpgradeView, () => terminal.Line(view.Describe()));
        });
    }

    private static Command Finish(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForObject(terminal);
        var command = new Command("finish", "Finishes the upgrade; you cannot go back afterwards") { json };
        command.SetExamples("upgrade finish");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            _ = await ReadAsync(client, cancellationToken);
            var view = await client.PostAsync("upgrade/finish", UpgradeJson.Default.UpgradeView, cancellationToken);
            json.PrintOr(arguments, view, UpgradeJson.Default.UpgradeView, () => terminal.Line(view.Describe()));
        });
    }

    /// <summary>An old node reports on its own upgrade, so its "finished" says nothing about this one.</summary>
    private static async Task<UpgradeView> ReadAsync(AdminClient client, CancellationToken cancellationToken)
    {
        var view = await client.FindAsync("upgrade", UpgradeJson.Default.UpgradeView, cancellationToken);
        if (view is null || (view.Finished && ProgramVersion.IsLaterThan(view.Version)))
        {
            throw new CommandException(
                ExitCode.Refused, "The node runs an earlier version. Upgrade it, or name an upgraded node with --url.");
        }

        return view;
    }
}
