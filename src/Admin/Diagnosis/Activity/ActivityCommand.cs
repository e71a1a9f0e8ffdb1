using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Diagnosis.Activity;

/// <summary>The commands "activity" and "user logins".</summary>
internal static class ActivityCommand
{
    public static void AddTo(AdminCommands commands)
    {
        commands.Add(Activity);
        commands.AddToGroup("user", Logins);
    }

    private static Command Activity(Terminal terminal, AdminTarget target)
    {
        var hours = new Option<int?>("--hours") { Description = "The number of hours, 1 to 168. Default: 24" };
        var json = JsonOption.ForObject(terminal);
        var command = new Command(
            "activity", "Shows mail flow by the hour, refusals by reason and the busiest clients of all nodes")
        {
            hours, json,
        };
        command.SetExamples("activity", "activity --hours 3");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = await client.GetAsync(
                new UrlQuery("activity").Add("hours", arguments.GetValue(hours) is { } count ? Number(count) : null),
                ActivityJson.Default.ActivityView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(view, ActivityJson.Default.ActivityView);
                return;
            }

            terminal.Table(
                ["Hour (UTC)", "Delivered", "Sent", "Bounced", "Refused", "Failed logins", "Connections", "Queue"],
                [.. view.Hours.Select(hour => new[]
                {
                    TimeText.Write(hour.Start), Number(hour.Delivered), Number(hour.Sent), Number(hour.Returned),
                    Number(hour.Refused), Number(hour.LoginsFailed), Number(hour.Connections), Number(hour.Queue),
                })],
                "");
            Show(terminal, "Reason", "Refusals", view.Reasons);
            Show(terminal, "Client", "Connections", view.TopConnections);
            Show(terminal, "Client", "Refusals", view.TopRefusals);
        });
    }

    private static Command Logins(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var json = JsonOption.ForArray(terminal);
        var command = new Command("logins", "Lists where a user has recently logged in from") { address, json };
        command.SetExamples("user logins ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var logins = await client.GetAsync(
                $"users/{AdminClient.Escape(arguments.GetRequiredValue(address))}/logins",
                ActivityJson.Default.PageRecentLoginView, cancellationToken);
            json.PrintListOr(arguments, logins.Items, ActivityJson.Default.RecentLoginView, () => terminal.Table(
                ["Time (UTC)", "Protocol", "Address", "Opened by"],
                [
                    .. logins.Items.Select(static login =>
                        new[] { TimeText.Write(login.Time), login.Protocol, login.Source, login.Person ?? "" }),
                ],
                "There are no recent logins."));
        });
    }

    private static void Show(Terminal terminal, string name, string count, IReadOnlyList<ActivityCountView> rows)
    {
        if (rows.Count > 0)
        {
            terminal.Line("");
            terminal.Table([name, count], [.. rows.Select(row => new[] { row.Name, Number(row.Count) })], "");
        }
    }

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);
}
