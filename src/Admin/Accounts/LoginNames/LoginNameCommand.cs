using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Accounts.LoginNames;

/// <summary>The "login-name" commands.</summary>
internal static class LoginNameCommand
{
    private const string None = "none";
    private const string DefaultPath = "default-login-domain";

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "login-name", "Manages logins without a domain, such as web12p3", Add, List, Remove, DefaultDomain);

    private static Argument<string> Name() => new("name") { Description = "The login name; case does not matter" };

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var address = CommandArguments.User();
        var command = new Command("add", "Lets a user log in under a further name") { name, address };
        command.SetExamples("login-name add web12p3 ann@example.test");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var wanted = arguments.GetRequiredValue(name);
            var user = arguments.GetRequiredValue(address);
            await client.SendAsync(
                HttpMethod.Put, $"login-names/{AdminClient.Escape(wanted)}", new(user),
                LoginNameJson.Default.NewLoginName, cancel);
            terminal.Line($"{user} can log in as {wanted}.");
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the login names of all users") { json };
        command.SetExamples("login-name list");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var names = await client.ListAsync("login-names", LoginNameJson.Default.PageLoginNameView, cancel);
            json.PrintListOr(arguments, names, LoginNameJson.Default.LoginNameView, () => terminal.Table(
                ["Login name", "User"],
                [.. names.Select(static row => new[] { row.Name, row.Address })],
                "No user has a login name."));
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var command = new Command("remove", "Removes a login name; open sessions continue") { name };
        command.SetExamples("login-name remove web12p3");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var removed = arguments.GetRequiredValue(name);
            await client.DeleteAsync($"login-names/{AdminClient.Escape(removed)}", cancel);
            terminal.Line($"The login name {removed} was removed.");
        });
    }

    private static Command DefaultDomain(Terminal terminal, AdminTarget target)
    {
        var domain = new Argument<string?>("domain")
        {
            Description = $"A hosted domain, or {None}", Arity = ArgumentArity.ZeroOrOne,
        };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("default-domain", "Sets or shows the domain whose users can log in without it")
        {
            domain, json,
        };
        command.SetExamples("login-name default-domain example.test");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var type = LoginNameJson.Default.DefaultLoginDomain;
            if (arguments.GetValue(domain) is { } wanted)
            {
                await client.SendAsync(HttpMethod.Put, DefaultPath, new(wanted == None ? "" : wanted), type, cancel);
            }

            var view = await client.GetAsync(DefaultPath, type, cancel);
            json.PrintOr(
                arguments, view, type,
                () => terminal.Line($"Default domain: {(view.Domain is "" ? None : view.Domain)}"));
        });
    }
}
