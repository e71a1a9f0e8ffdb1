using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Maintenance.Reload;

/// <summary>The "reload" command.</summary>
internal static class ReloadCommand
{
    public static void AddTo(AdminCommands commands) => commands.Add(Reload);

    private static Command Reload(Terminal terminal, AdminTarget target)
    {
        var json = new Option<bool>("--json") { Description = "Prints a JSON object" };
        var command = new Command("reload", "Applies a changed configuration file to a running node") { json };
        command.SetExamples("reload", "reload --config /etc/mailcluster/mailcluster.json");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = await client.PostAsync("reload", ReloadJson.Default.ReloadView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(view, ReloadJson.Default.ReloadView);
                return;
            }

            var isSame = view.Applied.Count + view.NeedRestart.Count == 0;
            terminal.Line($"{view.Node} has reloaded {view.File}.{(isSame ? " No setting has changed." : "")}");
            List("applied", view.Applied);
            List("needs a restart", view.NeedRestart);
            List("advice", view.Advice);
        });

        void List(string label, IReadOnlyList<string> items)
        {
            foreach (var item in items)
            {
                terminal.Line($"  {label}: {item}");
            }
        }
    }
}
