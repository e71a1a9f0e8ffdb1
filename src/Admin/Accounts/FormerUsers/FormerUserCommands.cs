using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Accounts.FormerUsers;

/// <summary>The commands "user former" and "user forget".</summary>
internal static class FormerUserCommands
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("user", List, Forget);

    private static Option<string> Tenant() => new("--tenant") { Description = "The tenant's name", Required = true };

    private static string PathOf(string tenant) => $"tenants/{AdminClient.Escape(tenant)}/former-users";

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var (tenant, json) = (Tenant(), JsonOption.ForArray(terminal));
        var command = new Command("former", "Lists the removed users whom single sign-on keeps out") { tenant, json };
        command.SetExamples("user former --tenant acme");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var rows = await client.ListAsync(
                PathOf(arguments.GetRequiredValue(tenant)), FormerUserJson.Default.PageFormerUserView, cancel);
            json.PrintListOr(arguments, rows, FormerUserJson.Default.FormerUserView, () => terminal.Table(
                ["User", "Id", "External id", "Removed", "Kept until"],
                [.. rows.OrderByDescending(row => row.Removed).Select(row => new[]
                {
                    row.Address, row.Id, row.ExternalId ?? "-", TimeText.Write(row.Removed),
                    TimeText.Write(row.Expires),
                })],
                "There are no former users.", "External id"));
        });
    }

    private static Command Forget(Terminal terminal, AdminTarget target)
    {
        var (address, tenant) = (CommandArguments.User(), Tenant());
        var command = new Command("forget", "Lets a removed user be linked to another mailbox") { address, tenant };
        command.SetExamples("user forget ann@example.test --tenant acme");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var user = arguments.GetRequiredValue(address);
            await client.DeleteAsync(
                $"{PathOf(arguments.GetRequiredValue(tenant))}/{AdminClient.Escape(user)}", cancel);
            terminal.Line($"The former user {user} was forgotten.");
        });
    }
}
