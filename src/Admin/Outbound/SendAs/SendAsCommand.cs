using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Outbound.SendAs;

/// <summary>The "send-as" commands.</summary>
internal static class SendAsCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "send-as", "Manages the further addresses that a user may send as", Add, List, Remove);

    private static Argument<string> User() => new("user") { Description = "The user's address" };

    private static Argument<string> Sender() =>
        new("address") { Description = "The sender address, or *@domain for every address of a domain" };

    private static string PathOf(string user) => $"users/{AdminClient.Escape(user)}/send-as";

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var (user, sender) = (User(), Sender());
        var command = new Command("add", "Lets a user use an address in the envelope and in From") { user, sender };
        command.SetExamples(
            "send-as add ann@example.test boss@example.test", "send-as add shop@example.test '*@example.test'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (name, address) = (arguments.GetRequiredValue(user), arguments.GetRequiredValue(sender));
            await client.PutAsync($"{PathOf(name)}/{AdminClient.Escape(address)}", cancellationToken);
            terminal.Line($"{name} may send as {address}.");
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var user = User();
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists a user's grants") { user, json };
        command.SetExamples("send-as list ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var grants = await client.ListAsync(
                PathOf(arguments.GetRequiredValue(user)), SendAsJson.Default.PageSendAsView, cancellationToken);
            json.PrintListOr(arguments, grants, SendAsJson.Default.SendAsView, () => terminal.Table(
                ["Address", "State"],
                [.. grants.Select(static row => new[] { row.Address, row.IsInEffect ? "in effect" : "not in effect" })],
                "The user has no grants."));
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var (user, sender) = (User(), Sender());
        var command = new Command("remove", "Removes a grant. Mail that is already queued is still sent")
        {
            user, sender,
        };
        command.SetExamples("send-as remove ann@example.test boss@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (name, address) = (arguments.GetRequiredValue(user), arguments.GetRequiredValue(sender));
            await client.DeleteAsync($"{PathOf(name)}/{AdminClient.Escape(address)}", cancellationToken);
            terminal.Line($"The grant of {name} for {address} was removed.");
        });
    }
}
