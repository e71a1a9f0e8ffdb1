using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Access.SecondFactors;

/// <summary>The "second-factor" commands.</summary>
internal static class SecondFactorCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "second-factor", "Shows, resets and requires second factors for the console", Show, Reset, Require);

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var json = JsonOption.ForObject(terminal);
        var command = new Command("show", "Lists a user's second factors") { address, json };
        command.SetExamples("second-factor show ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var found = await client.GetAsync(
                $"users/{AdminClient.Escape(arguments.GetRequiredValue(address))}/second-factor",
                SecondFactorJson.Default.SecondFactorsView, cancellationToken);
            json.PrintOr(arguments, found, SecondFactorJson.Default.SecondFactorsView, () => terminal.Table(
                ["Kind", "Name", "Added", "Last used"],
                [.. found.Factors.Select(row => new[]
                {
                    row.Kind, row.Name, TimeText.Write(row.Created),
                    row.LastUsed is { } used ? TimeText.Write(used) : "never",
                })],
                "The user has no second factor."));
        });
    }

    private static Command Reset(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("name") { Description = "The user's address, or an administrator's name" };
        var admin = new Option<bool>("--admin") { Description = "Selects an administrator whose name is an address" };
        var command = new Command("reset", "Removes lost second factors and their recovery codes") { name, admin };
        var confirmation = new Confirmation();
        confirmation.AddTo(command);
        command.SetExamples("second-factor reset ann@example.test", "second-factor reset root");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var who = arguments.GetRequiredValue(name);
            var kind = arguments.GetValue(admin) || !who.Contains('@') ? "administrator" : "user";
            confirmation.Require(arguments, terminal, $"Remove all second factors of the {kind} {who}?");
            await client.DeleteAsync($"{kind}s/{AdminClient.Escape(who)}/second-factor", cancellationToken);
            terminal.Line($"The {kind} {who} has no second factor now, and can set one up after logging in.");
        });
    }

    private static Command Require(Terminal terminal, AdminTarget target)
    {
        var tenant = new Argument<string>("tenant") { Description = "The tenant's name" };
        var undo = new Option<bool>("--undo") { Description = "Makes the second factor optional again" };
        var command = new Command("require", "Requires a second factor of all users and administrators of a tenant")
        {
            tenant, undo,
        };
        var confirmation = new Confirmation();
        confirmation.AddTo(command);
        command.SetExamples("second-factor require 'Example Ltd'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (name, isRequired) = (arguments.GetRequiredValue(tenant), !arguments.GetValue(undo));
            if (isRequired)
            {
                confirmation.Require(
                    arguments, terminal,
                    $"Mail clients of {name} will stop working without an app password. Continue?");
            }

            await client.SendAsync(
                HttpMethod.Put, $"tenants/{AdminClient.Escape(name)}/second-factor", new SecondFactorPolicy(isRequired),
                SecondFactorJson.Default.SecondFactorPolicy, cancellationToken);
            terminal.Line(isRequired
                ? $"{name} requires a second factor. Mail clients need app passwords from now on."
                : $"A second factor is optional for {name}.");
        });
    }
}
