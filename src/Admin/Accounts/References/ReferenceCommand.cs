using System.CommandLine;
using MailCluster.Admin.Accounts.Forwarding;
using MailCluster.Admin.Accounts.LoginNames;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Accounts.References;

/// <summary>The command "user show".</summary>
internal static class ReferenceCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("user", Show);

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var (address, json) = (CommandArguments.User(), JsonOption.ForObject(terminal));
        var command = new Command("show", "Shows a user, and the aliases, forwarding and filters that lead to the user")
        {
            address, json,
        };
        command.SetExamples("user show ann@example.test");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var path = $"users/{AdminClient.Escape(arguments.GetRequiredValue(address))}";
            var shown = new UserDetails(
                await client.GetAsync(path, UserJson.Default.UserView, cancel),
                await client.GetAsync($"{path}/forwarding", ForwardingJson.Default.ForwardingView, cancel),
                await client.GetAsync($"{path}/references", ReferenceJson.Default.UserReferencesView, cancel));

            // A node of the previous version lacks this route.
            var logins = await client.FindAsync($"{path}/login-names", LoginNameJson.Default.UserLoginNames, cancel);
            shown = shown with { LoginNames = logins?.Names is [_, ..] names ? names : null };
            json.PrintOr(arguments, shown, ReferenceJson.Default.UserDetails, () => Print(terminal, shown));
        });
    }

    private static void Print(Terminal terminal, UserDetails shown)
    {
        var (user, forwarding, incoming) = shown;
        terminal.Line(user.Name is null ? $"User: {user.Address}" : $"User: {user.Name} <{user.Address}>");
        terminal.Line($"Id: {user.Id}");
        terminal.Line($"State: {UserCommand.State(user)}");
        if (shown.LoginNames is { } names)
        {
            terminal.Line($"Login names: {string.Join(", ", names)}");
        }

        terminal.Line($"Forwards to: {string.Join(", ", forwarding.Targets.DefaultIfEmpty("nobody"))}");
        terminal.Line($"Aliases: {string.Join(", ", incoming.Aliases.DefaultIfEmpty("none"))}");
        foreach (var reference in incoming.Others())
        {
            terminal.Line($"{reference.Title} with this address: {reference.List(int.MaxValue)}");
        }
    }
}
