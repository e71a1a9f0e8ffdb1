using System.CommandLine;
using MailCluster.Admin.Commands;
using static System.FormattableString;

namespace MailCluster.Admin.Access.Sessions;

internal static class SessionCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("user", List, End);

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var json = JsonOption.ForObject(terminal);
        var command = new Command("sessions", "Lists a user's mail sessions on all nodes")
        {
            address, json,
        };
        command.SetExamples("user sessions ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var found = await client.GetAsync(
                PathOf(arguments.GetRequiredValue(address)), SessionJson.Default.SessionsView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(found, SessionJson.Default.SessionsView);
                return;
            }

            // Scripts read the columns of 0.9.0.
            string[] OnTerminal(string cell) => terminal.IsInteractive ? [cell] : [];

            terminal.Table(
                [
                    "Id", "Node", "Protocol", "Client", "Connected (UTC)", "Idle", "TLS", "App password",
                    .. OnTerminal("Running"),
                ],
                [
                    .. found.Items.Select(row => (string[])
                    [
                        row.Id, row.Node, row.Protocol, row.Client, TimeText.Write(row.Connected),
                        Invariant($"{row.IdleSeconds} s"), row.Tls ?? "none", row.AppPassword ?? "",
                        .. OnTerminal(row.Passed ? "at the old server" : row.Command ?? ""),
                    ]),
                ],
                "The user has no open session.", "Node", "TLS", "Idle");
            if (found.Total > found.Items.Count)
            {
                terminal.Error.WriteLine(Invariant($"Only {found.Items.Count:N0} of {found.Total:N0} are listed."));
            }

            if (found.SilentNodes.Count > 0)
            {
                terminal.Error.WriteLine($"Warning: {Silence(found)}");
            }
        });
    }

    private static Command End(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var id = new Option<string?>("--id") { Description = "Ends only this session, as 'user sessions' lists it" };
        var command = new Command("end-sessions", "Ends a user's sessions on all nodes") { address, id };
        command.SetExamples("user end-sessions ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = PathOf(arguments.GetRequiredValue(address)) + arguments.GetValue(id) switch
            {
                null => "",
                var one when one.Trim('.').Length == 0 =>
                    throw new CommandException(ExitCode.Usage, "--id needs the id of a session."),
                var one => $"/{AdminClient.Escape(one)}",
            };
            var ended = await client.DeleteAsync(path, SessionJson.Default.SessionsView, cancellationToken);
            if (arguments.GetValue(id) is { } wanted && ended is { Total: 0, SilentNodes: [] })
            {
                throw new CommandException(
                    ExitCode.Refused, $"No such session: the user has no open session {wanted}.");
            }

            terminal.Line(
                Invariant($"Sessions ended: {ended.Total:N0}. Clients that know a password can log in again."));
            if (ended.SilentNodes.Count > 0)
            {
                throw new CommandException(ExitCode.Refused, Silence(ended));
            }
        });
    }

    private static string PathOf(string address) => $"users/{AdminClient.Escape(address)}/sessions";

    private static string Silence(SessionsView view) =>
        $"These nodes did not answer, and may have further sessions: {string.Join(", ", view.SilentNodes)}.";
}
