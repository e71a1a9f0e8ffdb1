using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Mailboxes;

internal static class MailboxCommand
{
    public static void AddTo(AdminCommands commands) =>
        commands.AddGroup("mailbox", "Shows mailboxes and restores removed messages", Show);

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var json = JsonOption.ForObject(terminal);
        var command = new Command("show", "Shows the number and size of the messages in a mailbox") { address, json };
        command.SetExamples("mailbox show ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = $"mailboxes/{AdminClient.Escape(arguments.GetRequiredValue(address))}";
            var mailbox = await client.GetAsync(path, MailboxJson.Default.MailboxView, cancellationToken);
            json.PrintOr(arguments, mailbox, MailboxJson.Default.MailboxView, () => terminal.Table(["", ""], [
                ["Mailbox", mailbox.Address],
                ["State", mailbox.Suspended ? "suspended" : "active"],
                .. (mailbox.SuspendedBy ?? []).Select(static party => new[] { "Suspended by", party }),
                ["Messages", mailbox.Messages.ToString("N0", CultureInfo.InvariantCulture)],
                ["Octets", mailbox.Octets.ToString("N0", CultureInfo.InvariantCulture)],
                ["Quota", Quota(mailbox)],
                ["Oldest", Write(mailbox.Oldest)],
                ["Newest", Write(mailbox.Newest)],
            ], ""));
        });
    }

    private static string Quota(MailboxView mailbox) => mailbox.QuotaOctets is { } octets
        ? string.Create(CultureInfo.InvariantCulture, $"{octets:N0} octets, {mailbox.UsedPercent} % used")
        : "unlimited";

    private static string Write(DateTimeOffset? time) =>
        time?.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture) ?? "-";
}
