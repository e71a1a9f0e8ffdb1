using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Diagnosis.Top;

/// <summary>The "top" command.</summary>
internal static class TopCommand
{
    public static void AddTo(AdminCommands commands) => commands.Add(Top);

    private static Command Top(Terminal terminal, AdminTarget target)
    {
        var minutes = new Option<int?>("--minutes") { Description = TopEndpoints.Minutes };
        var by = new Option<string?>("--by") { Description = TopEndpoints.By };
        var limit = new Option<int?>("--limit") { Description = TopEndpoints.Limit };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("top", "Lists the busiest users and tenants of the last minutes on all nodes")
        {
            minutes, by, limit, json,
        };
        command.SetExamples("top", "top --minutes 15 --by commands");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var query = new UrlQuery("top")
                .Add("minutes", arguments.GetValue(minutes)?.ToString(CultureInfo.InvariantCulture))
                .Add("by", arguments.GetValue(by))
                .Add("limit", arguments.GetValue(limit)?.ToString(CultureInfo.InvariantCulture));
            var view = await client.GetAsync(query, TopJson.Default.TopView, cancellationToken);
            json.PrintOr(arguments, view, TopJson.Default.TopView, () => Print(terminal, view));
        });
    }

    private static void Print(Terminal terminal, TopView view)
    {
        terminal.Table(
            ["User", "Tenant", "Commands", "Failed", "Seconds"],
            [.. view.Users.Select(static row => (string[])[row.User!, row.Tenant, .. Counts(row)])],
            "No user has sent a command in that time.");
        if (view.Tenants.Count > 0)
        {
            terminal.Line("");
            terminal.Table(
                ["Tenant", "Commands", "Failed", "Seconds"],
                [.. view.Tenants.Select(static row => (string[])[row.Tenant, .. Counts(row)])], "");
        }

        if (view.SilentNodes.Count > 0)
        {
            var names = string.Join(", ", view.SilentNodes);
            terminal.Error.WriteLine($"Warning: These nodes did not answer, or run an older version: {names}.");
        }
    }

    private static string[] Counts(TopRowView row) =>
    [
        row.Commands.ToString(CultureInfo.InvariantCulture), row.Failed.ToString(CultureInfo.InvariantCulture),
        row.Seconds.ToString("0.000", CultureInfo.InvariantCulture),
    ];
}
