using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Access.MasterLogins;

/// <summary>The "master-login" commands.</summary>
internal static class MasterLoginCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "master-login", "Manages the users who may open every mailbox of their tenant", Grant, List, Revoke);

    private static string PathOf(string user) => $"users/{AdminClient.Escape(user)}/master-login";

    private static Command Grant(Terminal terminal, AdminTarget target)
    {
        var user = CommandArguments.User();
        var command = new Command("grant", "Lets a user open every mailbox of the user's tenant") { user };
        command.SetExamples("master-login grant support@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue(user);
            await client.PutAsync(PathOf(name), cancellationToken);
            terminal.Line($"{name} may open every mailbox of the tenant, with the user name MAILBOX*{name}.");
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var tenant = new Argument<string>("tenant") { Description = "The tenant's name" };
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists a tenant's users who have a master login") { tenant, json };
        command.SetExamples("master-login list example");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var users = await client.ListAsync(
                $"tenants/{AdminClient.Escape(arguments.GetRequiredValue(tenant))}/master-logins",
                MasterLoginJson.Default.PageMasterLoginView, cancellationToken);
            json.PrintListOr(arguments, users, MasterLoginJson.Default.MasterLoginView, () => terminal.Table(
                ["User"], [.. users.Select(static row => new[] { row.Address })], "No user has a master login."));
        });
    }

    private static Command Revoke(Terminal terminal, AdminTarget target)
    {
        var user = CommandArguments.User();
        var command = new Command("revoke", "Revokes a master login and ends the sessions that use it") { user };
        command.SetExamples("master-login revoke support@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue(user);
            await client.DeleteAsync(PathOf(name), cancellationToken);
            terminal.Line($"{name} has no master login.");
        });
    }
}
