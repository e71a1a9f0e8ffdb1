using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Maintenance.Jobs;

/// <summary>The "jobs" command.</summary>
internal static class JobCommand
{
    public static void AddTo(AdminCommands commands) => commands.Add(Jobs);

    private static Command Jobs(Terminal terminal, AdminTarget target)
    {
        var json = new Option<bool>("--json") { Description = "Prints a JSON object" };
        var command = new Command("jobs", "Lists the background jobs, with their node and last success") { json };
        command.SetExamples("jobs", "jobs --json");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = await client.GetAsync("jobs", JobJson.Default.JobsView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(view, JobJson.Default.JobsView);
                return;
            }

            terminal.Table(
                ["Job", "Once per", "Node", "State", "Last success (UTC)", "Error"], [.. view.Items.Select(Row)],
                "The jobs have not started yet.");
            if (view.SilentNodes.Count > 0)
            {
                terminal.Line(
                    $"These nodes did not answer, or run an older version: {string.Join(", ", view.SilentNodes)}");
            }
        });
    }

    private static string[] Row(JobView job) =>
    [
        job.Name, job.Scope, job.Node ?? "-", job.Overdue ? $"{job.State}, overdue" : job.State,
        job.LastSuccess is { } time ? TimeText.Write(time) : "-", job.Error ?? "",
    ];
}
