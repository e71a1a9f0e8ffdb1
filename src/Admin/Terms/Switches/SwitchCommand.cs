using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Terms.Switches;

/// <summary>The commands "user switches" and "tenant switches".</summary>
internal static class SwitchCommand
{
    public static void AddTo(AdminCommands commands)
    {
        commands.AddToGroup("user", (terminal, target) => Switches(terminal, target, isUser: true));
        commands.AddToGroup("tenant", (terminal, target) => Switches(terminal, target, isUser: false));
    }

    private static Command Switches(Terminal terminal, AdminTarget target, bool isUser)
    {
        var owner = isUser ? CommandArguments.User() : new("name") { Description = "The tenant's name" };
        var json = JsonOption.ForObject(terminal);
        var options = NamedSwitch.All.ToDictionary(
            static one => one.Name,
            static one => new Option<string>($"--{one.Name}") { Description = $"Sets the switch \"{one.Title}\"" }
                .AcceptOnlyFromAmong("on", "off", "default"));
        var command = new Command(
            "switches",
            $"Sets or shows the {(isUser ? "user's" : "default")} switches for protocols, sending and sharing")
        {
            owner, json,
        };
        foreach (var option in options.Values)
        {
            command.Add(option);
        }

        command.SetExamples(isUser
            ? "user switches ann@example.test --pop3 on --sending default"
            : "tenant switches acme --pop3 off --outside-forwarding off");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var name = AdminClient.Escape(arguments.GetRequiredValue(owner));
            var path = $"{(isUser ? "users" : "tenants")}/{name}/switches";
            var change = SwitchChange.From(one => arguments.GetValue(options[one]));
            if (change.Names().Length > 0)
            {
                await client.SendAsync(HttpMethod.Patch, path, change, SwitchJson.Default.SwitchChange, cancel);
            }

            var view = await client.GetAsync(path, SwitchJson.Default.SwitchesView, cancel);
            json.PrintOr(arguments, view, SwitchJson.Default.SwitchesView, () => Print(terminal, view));
        });
    }

    private static void Print(Terminal terminal, SwitchesView view)
    {
        foreach (var one in view.Items)
        {
            terminal.Line(
                $"{one.Name}: {(one.IsOn ? "on" : "off")}{(one.Setting == "default" ? " (default)" : "")}"
                + (one.Describe() is { } parties ? $", {parties}" : ""));
        }
    }
}
