using System.CommandLine;
using System.Globalization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Frontend.Commands;

/// <summary>"app-password": passwords for one device each.</summary>
internal static class AppPasswordCommand
{
    public static Command Make(Terminal terminal)
    {
        var command = new Command(
            "app-password", "Passwords of a user for one device each: a lost one is revoked, the others go on");
        var target = new AdminTarget();
        target.AddTo(command);
        command.Add(Add(terminal, target));
        command.Add(List(terminal, target));
        command.Add(Revoke(terminal, target));
        return command;
    }

    private static Argument<string> Address() => new("address") { Description = "The user, name@domain" };

    private static string PathOf(string address) => $"users/{AdminClient.Escape(address)}/app-passwords";

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var address = Address();
        var name = new Argument<string>("name") { Description = "Of the device or program, such as phone" };
        var command = new Command("add", "Makes a password and shows it, this once") { address, name };
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var user = arguments.GetRequiredValue(address);
            var made = await client.PostAsync(
                PathOf(user), new NewAppPassword(arguments.GetRequiredValue(name)), AdminJson.Default.NewAppPassword,
                AdminJson.Default.MadeAppPassword, cancellationToken);
            terminal.Line($"The app password {made.Name} of {user} is {made.Password}");
        });
        return command;
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var address = Address();
        var json = new Option<bool>("--json") { Description = "One JSON list" };
        var command = new Command("list", "Lists them with their last use") { address, json };
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var passwords = await client.ListAsync(
                PathOf(arguments.GetRequiredValue(address)), AdminJson.Default.PageAppPasswordView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(passwords, ListJson.Default.ListAppPasswordView);
                return;
            }

            terminal.Table(
                ["Name", "Made", "Last used"],
                [.. passwords.Select(row => new[] { row.Name, Write(row.Created), Write(row.LastUsed) })],
                "The user has no app passwords.");
        });
        return command;
    }

    private static Command Revoke(Terminal terminal, AdminTarget target)
    {
        var address = Address();
        var name = new Argument<string>("name") { Description = "As the list shows it" };
        var command = new Command("revoke", "Refuses a password from now on") { address, name };
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var (user, device) = (arguments.GetRequiredValue(address), arguments.GetRequiredValue(name));
            await client.DeleteAsync($"{PathOf(user)}/{AdminClient.Escape(device)}", cancellationToken);
            terminal.Line($"The app password {device} of {user} was revoked.");
        });
        return command;
    }

    private static string Write(DateTimeOffset? time) =>
        time?.ToString("yyyy-MM-dd HH:mm 'UTC'", CultureInfo.InvariantCulture) ?? "never";
}
