using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Diagnosis.ProtocolLogging;

/// <summary>The "protocol-log" commands.</summary>
internal static class ProtocolLogCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "protocol-log", "Records the SMTP, POP3 and IMAP sessions of one user or client", Start, Show, List, Stop);

    private static Command Start(Terminal terminal, AdminTarget target)
    {
        var user = new Option<string?>("--user") { Description = "Records the sessions of this user" };
        var address = new Option<string?>("--client") { Description = "Records the connections from this IP address" };
        var duration = new Option<string?>("--for") { Description = "Records this long, up to 24h. Default: 15m" };
        var follow = FollowOption();
        var command = new Command("start", "Starts a protocol log on all nodes, and prints its id")
        {
            user, address, duration, follow,
        };
        command.SetExamples(
            "protocol-log start --user ann@example.test --follow", "protocol-log start --client 192.0.2.7 --for 2h");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var wanted = new NewProtocolLog(
                arguments.GetValue(user), arguments.GetValue(address), arguments.GetValue(duration));
            if ((wanted.User is null) == (wanted.Client is null))
            {
                throw new CommandException(ExitCode.Usage, "Give either --user or --client.");
            }

            var log = await client.PostAsync(
                "protocol-logs", wanted, ProtocolLogJson.Default.NewProtocolLog,
                ProtocolLogJson.Default.ProtocolLogView, cancellationToken);
            terminal.Line(log.Id);
            terminal.Error.WriteLine(
                $"Recording {log.User ?? log.Client} until {TimeText.Write(log.Ends)} UTC. "
                + $"To end sooner, run: mailcluster protocol-log stop {log.Id}");
            if (arguments.GetValue(follow))
            {
                await new ProtocolLogReader(terminal, client, PathOf(log.Id)).FollowAsync(cancellationToken);
            }
        });
    }

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var id = IdArgument();
        var follow = FollowOption();
        var json = new JsonOption(terminal, "Prints a JSON object for each line");
        var command = new Command("show", "Prints the lines of a protocol log from all nodes") { id, follow, json };
        command.SetExamples("protocol-log show 5f3a09c1", "protocol-log show 5f3a09c1 --follow");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var reader = new ProtocolLogReader(terminal, client, PathOf(arguments.GetRequiredValue(id)))
            {
                PrintsJson = arguments.GetValue(json),
            };
            if (arguments.GetValue(follow))
            {
                await reader.FollowAsync(cancellationToken);
            }
            else
            {
                await reader.PrintNewLinesAsync(cancellationToken);
            }
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the protocol logs that are running or have ended in the last hour")
        {
            json,
        };
        command.SetExamples("protocol-log list");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var logs = await client.GetAsync(
                "protocol-logs", ProtocolLogJson.Default.ProtocolLogsView, cancellationToken);
            json.PrintListOr(arguments, logs.Items, ProtocolLogJson.Default.ProtocolLogView, () => terminal.Table(
                ["Id", "User or client", "State", "Started (UTC)", "Ends (UTC)"], [.. logs.Items.Select(Row)],
                "There is no protocol log."));
        });
    }

    private static Command Stop(Terminal terminal, AdminTarget target)
    {
        var id = IdArgument();
        var command = new Command("stop", "Stops a protocol log before its time is over") { id };
        command.SetExamples("protocol-log stop 5f3a09c1");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var log = await client.DeleteAsync(
                PathOf(arguments.GetRequiredValue(id)), ProtocolLogJson.Default.ProtocolLogView, cancellationToken);
            terminal.Line($"The protocol log {log.Id} has ended. It can be read for an hour after its end.");
        });
    }

    private static string[] Row(ProtocolLogView log) =>
    [
        log.Id, log.User ?? log.Client!, log.Running ? "running" : "ended", TimeText.Write(log.Started),
        TimeText.Write(log.Ends),
    ];

    private static Argument<string> IdArgument() => new("id") { Description = "The id that 'start' has printed" };

    private static Option<bool> FollowOption() =>
        new("--follow") { Description = "Prints new lines until the log ends. Ctrl-C does not stop the log" };

    private static string PathOf(string id) => id.Trim('.').Length == 0
        ? throw new CommandException(ExitCode.Usage, "Give the id of a protocol log.")
        : $"protocol-logs/{AdminClient.Escape(id)}";
}
