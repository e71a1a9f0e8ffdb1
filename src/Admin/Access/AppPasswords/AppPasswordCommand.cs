using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Access.AppPasswords;

/// <summary>The "app-password" commands, which manage per-device passwords.</summary>
internal static class AppPasswordCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "app-password", "Manages passwords for single devices, which can be revoked one by one", Add, List, Revoke);

    private static string PathOf(string address) => $"users/{AdminClient.Escape(address)}/app-passwords";

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var name = new Argument<string>("name") { Description = "The device or program, such as phone" };
        var settings = new Option<bool>("--settings") { Description = "Also shows the servers and the JMAP token" };
        var command = new Command("add", "Creates an app password and shows it once") { address, name, settings };
        command.SetExamples("app-password add ann@example.test phone");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var user = arguments.GetRequiredValue(address);
            var made = await client.PostAsync(
                PathOf(user), new NewAppPassword(arguments.GetRequiredValue(name)),
                AppPasswordJson.Default.NewAppPassword, AppPasswordJson.Default.MadeAppPassword, cancellationToken);
            terminal.Line($"The app password {made.Name} of {user} is {made.Password}");
            if (arguments.GetValue(settings))
            {
                DiscoveryCommands.Print(
                    terminal, await DiscoveryCommands.ReadSettingsAsync(client, user, cancellationToken));
                if (made.JmapToken is { } token)
                {
                    terminal.Line($"Bearer token for JMAP: {token}");
                }
            }
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists a user's app passwords and when each was last used") { address, json };
        command.SetExamples("app-password list ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var passwords = await client.ListAsync(
                PathOf(arguments.GetRequiredValue(address)), AppPasswordJson.Default.PageAppPasswordView,
                cancellationToken);
            json.PrintListOr(arguments, passwords, AppPasswordJson.Default.AppPasswordView, () => terminal.Table(
                ["Name", "Created", "Last used"],
                [.. passwords.Select(row => new[] { row.Name, Write(row.Created), Write(row.LastUsed) })],
                "The user has no app passwords."));
        });
    }

    private static Command Revoke(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var name = new Argument<string>("name") { Description = "The name, from 'app-password list'" };
        var command = new Command("revoke", "Revokes an app password") { address, name };
        command.SetExamples("app-password revoke ann@example.test phone");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (user, device) = (arguments.GetRequiredValue(address), arguments.GetRequiredValue(name));
            await client.DeleteAsync($"{PathOf(user)}/{AdminClient.Escape(device)}", cancellationToken);
            terminal.Line($"The app password {device} of {user} was revoked.");
        });
    }

    private static string Write(DateTimeOffset? time) =>
        time?.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture) ?? "never";
}
