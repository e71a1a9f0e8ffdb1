using System.CommandLine;
using MailCluster.Admin.Commands;
using static System.FormattableString;

namespace MailCluster.Admin.Migration.Moves;

/// <summary>The "move" command, except for the subcommands that copy mail.</summary>
internal static class MoveCommand
{
    public const string Name = "move";

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        Name, "Moves users from or to another server while their mail keeps arriving",
        Change("start", MoveNames.Moving, "Closes mailboxes for a move. Their mail goes to the relay host, or waits"),
        Change("hold", MoveNames.Held, "Keeps the mail of moving users in the queue, for the last pass"),
        Change("finish", MoveNames.Finished, "Opens moved mailboxes, and delivers the mail that has waited"),
        Change("away", MoveNames.Away, "Closes the mailboxes of users who leave. Their mail goes to the relay host"),
        Change("cancel", MoveNames.None, "Makes users ordinary users of this server again"), Status);

    /// <summary>Sets the state of any number of users.</summary>
    public static async Task<MoveChangeView> SetAsync(
        AdminClient client, string state, IEnumerable<string> users, bool isForced, CancellationToken cancel)
    {
        var all = new MoveChangeView([], []);
        foreach (var some in users.Chunk(MoveOperations.UsersMax))
        {
            var view = await client.PostAsync(
                "moves", new(state, some, isForced), MoveJson.Default.MoveRequest, MoveJson.Default.MoveChangeView,
                cancel);
            all = new([.. all.Users, .. view.Users], [.. all.Skipped, .. view.Skipped]);
        }

        return all;
    }

    public static Task<MoveView> GetAsync(AdminClient client, string address, CancellationToken cancel) =>
        client.GetAsync($"users/{AdminClient.Escape(address)}/move", MoveJson.Default.MoveView, cancel);

    private static AdminCommandFactory Change(string verb, string state, string description) => (terminal, target) =>
    {
        var (command, json) = (new Command(verb, description), JsonOption.ForObject(terminal));
        var selection = new MoveSelection(command);
        var force = new Option<bool>("--force") { Description = "Includes users who already work on this server" };
        var isForceable = state is MoveNames.Moving or MoveNames.Held;
        Array.ForEach<Option>(isForceable ? [force, json] : [json], command.Add);
        command.SetExamples($"move {verb} ann@example.test", $"move {verb} --tenant 'Example Ltd'");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var users = await selection.FindAsync(client, arguments, cancel);
            var view = await SetAsync(
                client, state, users.Select(static user => user.Address), isForceable && arguments.GetValue(force),
                cancel);
            json.PrintOr(arguments, view, MoveJson.Default.MoveChangeView, () => Print(terminal, state, view));
            if (view.Users.Count == 0)
            {
                throw new CommandException(ExitCode.Refused, "No user was changed.");
            }
        });
    };

    private static void Print(Terminal terminal, string state, MoveChangeView view)
    {
        foreach (var user in view.Skipped)
        {
            terminal.Line($"Skipped {user.Address}: {user.Reason}");
        }

        terminal.Line(Invariant($"Users whose state is now \"{state}\": {view.Users.Count:N0}."));
    }

    private static Command Status(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForArray(terminal);
        var command = new Command("status", "Lists users with the state of their move and the mail that waits");
        var selection = new MoveSelection(command);
        command.Add(json);
        command.SetExamples("move status example.test");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            List<MoveView> views = [];
            foreach (var user in await selection.FindAsync(client, arguments, cancel))
            {
                views.Add(await GetAsync(client, user.Address, cancel));
            }

            json.PrintListOr(arguments, views, MoveJson.Default.MoveView, () => terminal.Table(
                ["User", "State", "Messages", "Queued"],
                views.ConvertAll(static view => new[]
                {
                    view.Address, view.State, Invariant($"{view.Folders.Sum(static folder => folder.Messages)}"),
                    Invariant($"{view.Queued}"),
                }),
                "No user is selected."));
        });
    }
}
