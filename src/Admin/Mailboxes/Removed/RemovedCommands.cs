using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Mailboxes.Removed;

/// <summary>The "removed" and "restore" subcommands of "mailbox" and "user".</summary>
internal static class RemovedCommands
{
    public static void AddTo(AdminCommands commands)
    {
        commands.AddToGroup("user", ListUsers, RestoreUser);
        commands.AddToGroup("mailbox", ListMessages, RestoreMessages);
    }

    private static Command ListMessages(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var json = JsonOption.ForArray(terminal);
        var command = new Command("removed", "Lists removed messages that can be restored") { address, json };
        command.SetExamples("mailbox removed ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = $"mailboxes/{AdminClient.Escape(arguments.GetRequiredValue(address))}/removed";
            var messages = await client.ListAsync(path, RemovedJson.Default.PageRemovedMessageView, cancellationToken);
            json.PrintListOr(arguments, messages, RemovedJson.Default.RemovedMessageView, () => terminal.Table(
                ["Message", "Octets", "Received", "Removed", "Folder"],
                [.. messages.Select(row => new[]
                {
                    row.Message, row.Octets.ToString("N0", CultureInfo.InvariantCulture),
                    TimeText.Write(row.Received), TimeText.Write(row.Removed), row.Folder ?? "",
                })],
                "There are no removed messages to restore."));
        });
    }

    private static Command RestoreMessages(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var messages = new Argument<string[]>("message")
        {
            Description = "The message ids, from 'mailbox removed' or the 250 reply. Default: all",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var since = TimeText.Option("--since", "Restores only messages removed since this time");
        var command = new Command(
            "restore", "Restores removed messages to their folders, with their flags, keywords and dates")
        {
            address, messages, since,
        };
        command.SetExamples("mailbox restore ann@example.test", "mailbox restore ann@example.test --since 2h");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var mailbox = arguments.GetRequiredValue(address);
            var ids = arguments.GetValue(messages) is { Length: > 0 } named ? named : null;
            var answer = await client.PostAsync(
                $"mailboxes/{AdminClient.Escape(mailbox)}/removed/restore",
                new WantedMessages(TimeText.Value(arguments, since), ids), RemovedJson.Default.WantedMessages,
                RemovedJson.Default.RestoredView, cancellationToken);
            terminal.Line(string.Create(
                CultureInfo.InvariantCulture, $"{answer.Restored:N0} messages were restored to {mailbox}."));
        });
    }

    private static Command RestoreUser(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var command = new Command("restore", "Restores a removed user with the mailbox and all settings") { address };
        command.SetExamples("user restore ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var user = arguments.GetRequiredValue(address);
            await client.PostAsync($"users/{AdminClient.Escape(user)}/restore", cancellationToken);
            terminal.Line($"User {user} was restored.");
        });
    }

    private static Command ListUsers(Terminal terminal, AdminTarget target)
    {
        var domain = CommandArguments.Domain();
        var json = JsonOption.ForArray(terminal);
        var command = new Command("removed", "Lists removed users who can be restored") { domain, json };
        command.SetExamples("user removed example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = $"domains/{AdminClient.Escape(arguments.GetRequiredValue(domain))}/removed-users";
            var users = await client.ListAsync(path, RemovedJson.Default.PageRemovedUserView, cancellationToken);
            json.PrintListOr(arguments, users, RemovedJson.Default.RemovedUserView, () => terminal.Table(
                ["User", "Removed"], [.. users.Select(row => new[] { row.Address, TimeText.Write(row.Removed) })],
                "There are no removed users to restore."));
        });
    }
}
