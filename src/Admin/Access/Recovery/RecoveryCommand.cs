using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>The "recovery" commands, and "mail-invitation" and "login-link" for users and administrators.</summary>
internal static class RecoveryCommand
{
    public static void AddTo(AdminCommands commands)
    {
        commands.AddGroup("recovery", "Manages the addresses for forgotten passwords", Show, Set, Remove, Forbid);
        foreach (var group in (string[])["user", "admin"])
        {
            commands.AddToGroup(
                group, (terminal, target) => Invite(group, terminal, target),
                (terminal, target) => LoginLink(group, terminal, target));
        }
    }

    private static Argument<string> Name() => new("name") { Description = "The login name" };

    private static string PathOf(string name, bool isAdministrator) =>
        $"{(isAdministrator ? "administrators" : "users")}/{AdminClient.Escape(name)}";

    /// <summary>Adds the arguments that name a person. Returns the function that gives the route.</summary>
    private static Func<ParseResult, string> AddPerson(Command command)
    {
        var name = Name();
        var admin = new Option<bool>("--admin") { Description = "Selects an administrator whose name is an address" };
        command.Add(name);
        command.Add(admin);
        return arguments =>
        {
            var who = arguments.GetRequiredValue(name);
            return $"{PathOf(who, arguments.GetValue(admin) || !who.Contains('@'))}/recovery";
        };
    }

    private static string Describe(RecoveryView view) =>
        (view.Address is null ? "There is no recovery address." : $"The recovery address is {view.Address}.")
        + (view.Pending is null ? "" : $" A confirmation link was sent to {view.Pending}.")
        + (view.Problem is null ? "" : $" {view.Problem}");

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForObject(terminal);
        var command = new Command("show", "Shows a recovery address, and whether it works") { json };
        var path = AddPerson(command);
        command.SetExamples("recovery show ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = await client.GetAsync(path(arguments), RecoveryJson.Default.RecoveryView, cancellationToken);
            json.PrintOr(arguments, view, RecoveryJson.Default.RecoveryView, () => terminal.Line(Describe(view)));
        });
    }

    private static Command Set(Terminal terminal, AdminTarget target)
    {
        var command = new Command("set", "Mails a link that confirms a new recovery address");
        var path = AddPerson(command);
        var address = new Argument<string>("address") { Description = "The recovery address" };
        command.Add(address);
        command.SetExamples("recovery set ann@example.test ann@example.net");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            await client.SendAsync(
                HttpMethod.Put, path(arguments), new RecoveryRequest(arguments.GetRequiredValue(address)),
                RecoveryJson.Default.RecoveryRequest, cancellationToken);
            terminal.Line(
                Describe(await client.GetAsync(path(arguments), RecoveryJson.Default.RecoveryView, cancellationToken)));
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var command = new Command("remove", "Removes a recovery address, and ends its links");
        var path = AddPerson(command);
        command.SetExamples("recovery remove ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            await client.DeleteAsync(path(arguments), cancellationToken);
            terminal.Line("There is no recovery address now.");
        });
    }

    private static Command Forbid(Terminal terminal, AdminTarget target)
    {
        var tenant = new Argument<string>("tenant") { Description = "The tenant's name" };
        var undo = new Option<bool>("--undo") { Description = "Allows recovery addresses again" };
        var command = new Command("forbid", "Turns off all recovery addresses of a tenant") { tenant, undo };
        command.SetExamples("recovery forbid 'Example Ltd'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (name, isAllowed) = (arguments.GetRequiredValue(tenant), arguments.GetValue(undo));
            await client.SendAsync(
                HttpMethod.Put, $"tenants/{AdminClient.Escape(name)}/recovery", new RecoveryPolicy(isAllowed),
                RecoveryJson.Default.RecoveryPolicy, cancellationToken);
            terminal.Line($"Recovery addresses are {(isAllowed ? "allowed" : "forbidden")} for {name}.");
        });
    }

    private static Command Invite(string group, Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var to = new Option<string?>("--to") { Description = "The recipient. Default: the recovery address" };
        var keep = new Option<bool>("--recovery") { Description = "Keeps the recipient as the recovery address" };
        var hours = new Option<int?>("--hours") { Description = "How long the link is valid, 1 to 720. Default: 168" };
        var command = new Command("mail-invitation", "Mails a link for choosing a password") { name, to, keep, hours };
        command.SetExamples($"{group} mail-invitation ann@example.test --to ann@example.net --recovery");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var sent = await client.PostAsync(
                $"{PathOf(arguments.GetRequiredValue(name), group == "admin")}/invitation",
                new InvitationMailRequest(arguments.GetValue(to), arguments.GetValue(keep), arguments.GetValue(hours)),
                RecoveryJson.Default.InvitationMailRequest, RecoveryJson.Default.InvitationMailView, cancellationToken);
            terminal.Line($"An invitation was sent to {sent.To}. It works until {TimeText.Write(sent.Expires)} UTC.");
        });
    }

    private static Command LoginLink(string group, Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var command = new Command("login-link", "Prints a link that opens the console once, within a minute") { name };
        command.SetExamples($"{group} login-link ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var made = await client.PostAsync(
                $"{PathOf(arguments.GetRequiredValue(name), group == "admin")}/login-link",
                RecoveryJson.Default.LoginLinkView, cancellationToken);
            terminal.Line(made.Link);
        });
    }
}
