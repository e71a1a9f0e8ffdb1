using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Calendars.Dav;

/// <summary>The commands "tenant address-book" and "user unhide".</summary>
internal static class HomeCommands
{
    public static void AddTo(AdminCommands commands)
    {
        commands.AddToGroup("tenant", AddressBook);
        commands.AddToGroup("user", Unhide);
    }

    private static Command AddressBook(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("name") { Description = "The tenant's name" };
        var state = new Argument<string?>("state")
        {
            Description = "Turns the address book on or off", Arity = ArgumentArity.ZeroOrOne,
        };
        state.AcceptOnlyFromAmong("on", "off");
        var json = JsonOption.ForObject(terminal);
        var command = new Command("address-book", "Sets or shows whether users get an address book of their tenant")
        {
            name, state, json,
        };
        command.SetExamples("tenant address-book acme off");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var tenant = arguments.GetRequiredValue(name);
            var (path, type) = ($"tenants/{AdminClient.Escape(tenant)}/address-book", HomeJson.Default.TenantBookState);
            if (arguments.GetValue(state) is { } wanted)
            {
                await client.SendAsync(HttpMethod.Put, path, new TenantBookState(wanted == "on"), type, cancel);
            }

            var view = await client.GetAsync(path, type, cancel);
            json.PrintOr(
                arguments, view, type,
                () => terminal.Line($"The address book of {tenant} is {(view.Enabled ? "on" : "off")}."));
        });
    }

    private static Command Unhide(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var command = new Command("unhide", "Shows the shared calendars and address books that a user has hidden")
        {
            address,
        };
        command.SetExamples("user unhide ann@example.test");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var user = arguments.GetRequiredValue(address);
            await client.DeleteAsync($"users/{AdminClient.Escape(user)}/hidden-collections", cancel);
            terminal.Line($"No shared calendar or address book is hidden from {user} now.");
        });
    }
}
