using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Exports;

internal static class ExportCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "export", "Exports users, mail, calendars and contacts, in a form that 'import' reads back", Mailbox, Tenant);

    private static Command Mailbox(Terminal terminal, AdminTarget target)
    {
        var command = new Command("mailbox", "Exports one mailbox with its folders, flags, keywords and dates");
        command.SetExamples("export mailbox ann@example.test ann", "export mailbox ann@example.test ann --format mbox");
        return Complete(command, new("address") { Description = "The user's address" }, "mailboxes", terminal, target);
    }

    private static Command Tenant(Terminal terminal, AdminTarget target)
    {
        var command = new Command("tenant", "Exports the users, aliases and mailboxes of a tenant");
        command.SetExamples("export tenant 'Example Ltd' /backup/example --with-passwords");
        return Complete(command, new("tenant") { Description = "The tenant's name" }, "tenants", terminal, target);
    }

    private static Command Complete(
        Command command, Argument<string> name, string collection, Terminal terminal, AdminTarget target)
    {
        var path = new Argument<string>("directory") { Description = "A new or empty directory on this machine" };
        var format = new Option<string>("--format")
        {
            Description = "The form of the mail: a Maildir for each mailbox, or an mbox file for each folder",
            DefaultValueFactory = _ => ExportSummary.Maildir,
        };
        format.AcceptOnlyFromAmong(ExportSummary.Maildir, ExportSummary.Mbox);
        var passwords = new Option<bool>("--with-passwords")
        {
            Description = "Includes the password hashes in users.csv, so that users keep their passwords",
        };
        var json = new Option<bool>("--json") { Description = "Prints the result as JSON, without progress" };
        command.Add(name);
        command.Add(path);
        Array.ForEach<Option>([format, passwords, json], command.Add);
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var query = new UrlQuery($"{collection}/{AdminClient.Escape(arguments.GetRequiredValue(name))}/export")
                .Add("format", arguments.GetValue(format))
                .Add("passwords", arguments.GetValue(passwords) ? "true" : null);
            var (root, summary) = await DownloadAsync(
                client, query, arguments.GetRequiredValue(path), terminal, arguments.GetValue(json), cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(summary, ExportJson.Default.ExportSummary);
                return;
            }

            terminal.Line(string.Create(
                CultureInfo.InvariantCulture,
                $"Exported {summary.Mailboxes:N0} mailboxes with {summary.Messages:N0} messages "
                + $"({summary.Octets:N0} bytes) to {root}."));
            if (summary.Lost > 0)
            {
                terminal.Line(string.Create(
                    CultureInfo.InvariantCulture,
                    $"Warning: {summary.Lost:N0} of the messages are lost, and a notice was exported for each. "
                    + $"\"mailcluster store audit\" lists them."));
            }
            if (!arguments.GetValue(passwords))
            {
                terminal.Line($"{ExportNames.Users} has no passwords; --with-passwords includes their hashes.");
            }
        });
    }

    private static async Task<(string Root, ExportSummary Summary)> DownloadAsync(
        AdminClient client, UrlQuery query, string path, Terminal terminal, bool isQuiet,
        CancellationToken cancellationToken)
    {
        try
        {
            var directory = new ExportDirectory(path);
            using var answer = await client.DownloadAsync(query, cancellationToken);
            var total = answer.Headers.TryGetValues(ExportResult.SizeHeader, out var sizes)
                && long.TryParse(sizes.First(), CultureInfo.InvariantCulture, out var size) ? size : 0;
            await using var archive = await answer.Content.ReadAsStreamAsync(cancellationToken);
            return (directory.Root, await ProgressDisplay.RunAsync(
                terminal, "Exporting", isQuiet,
                progress => directory.UnpackAsync(archive, done => progress(done, total), cancellationToken)));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException
            or JsonException or OperationCanceledException)
        {
            throw new CommandException(
                ExitCode.System,
                $"The export to {path} is incomplete: {failure.Message} Remove what was written, and repeat it.");
        }
    }
}
