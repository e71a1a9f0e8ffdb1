using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Migration.Exports;

internal static class ExportCommand
{
    private const int MissingShownMax = 20;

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
        var command = new Command("tenant", "Exports the users, aliases, mailboxes and settings of a tenant");
        command.SetExamples("export tenant 'Example Ltd' /backup/example --with-secrets");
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
        var dryRun = new Option<bool>("--dry-run") { Description = "Shows what would be exported, and writes nothing" };
        var complete = new Option<bool>("--require-complete")
        {
            Description = "Exits with 1 if the export lacks the content of a message. The rest is still written",
        };
        var secrets = new PassphraseOptions();
        command.Add(name);
        command.Add(path);
        secrets.AddTo(command);
        Array.ForEach<Option>([format, passwords, complete, dryRun, json], command.Add);
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var route = $"{collection}/{AdminClient.Escape(arguments.GetRequiredValue(name))}/export";
            var (form, hasPasswords) = (arguments.GetValue(format), arguments.GetValue(passwords));
            if (arguments.GetValue(dryRun))
            {
                Show(
                    terminal,
                    await client.GetAsync($"{route}/preview", ExportJson.Default.ExportPreview, cancellationToken),
                    secrets.AreGiven(arguments), arguments.GetValue(json));
                return;
            }

            var query = new UrlQuery(route).Add("format", form).Add("passwords", hasPasswords ? "true" : null);
            var (root, summary) = await DownloadAsync(
                () => secrets.Read(arguments, terminal, isNew: true) is { } passphrase
                    ? client.DownloadAsync(
                        route, new(passphrase, form, hasPasswords), ExportJson.Default.SecretExportRequest,
                        cancellationToken)
                    : client.DownloadAsync(query, cancellationToken),
                arguments.GetRequiredValue(path), terminal, arguments.GetValue(json), cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(summary, ExportJson.Default.ExportSummary);
            }
            else
            {
                Show(terminal, summary, root, hasPasswords);
            }

            var lacking = summary.Lost + summary.Erased;
            if (lacking > 0 && arguments.GetValue(complete))
            {
                throw new CommandException(ExitCode.Refused, string.Create(
                    CultureInfo.InvariantCulture,
                    $"The export in {root} lacks the content of {lacking:N0} of the messages."));
            }
        });
    }

    private static void Show(Terminal terminal, ExportPreview preview, bool hasSecrets, bool isJson)
    {
        if (isJson)
        {
            terminal.Json(preview, ExportJson.Default.ExportPreview);
            return;
        }

        terminal.Line(string.Create(
            CultureInfo.InvariantCulture,
            $"Would export {preview.Mailboxes:N0} mailboxes with {preview.Messages:N0} messages "
            + $"({preview.Octets:N0} bytes). Nothing was written."));
        terminal.Line($"Included: {string.Join(", ", preview.Included.Union(hasSecrets ? preview.Secrets : []))}.");
        ShowLeftOut(
            terminal,
            hasSecrets ? preview.LeftOut : [.. preview.LeftOut, ExportContents.WithoutSecrets(preview.Secrets)]);
    }

    private static void Show(Terminal terminal, ExportSummary summary, string root, bool hasPasswords)
    {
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

        if (summary.Erased > 0)
        {
            terminal.Line(string.Create(
                CultureInfo.InvariantCulture,
                $"Warning: {summary.Erased:N0} further messages were erased while the export ran, and are missing."));
        }

        ShowMissing(terminal, summary.Missing ?? []);
        ShowLeftOut(terminal, summary.LeftOut ?? ["settings: the node has an older version"]);
        if (!hasPasswords && summary.Salt is null)
        {
            terminal.Line($"{ExportNames.Users} has no passwords; --with-passwords includes their hashes.");
        }
    }

    private static void ShowMissing(Terminal terminal, IReadOnlyList<MissingMessage> messages)
    {
        foreach (var message in messages.Take(MissingShownMax))
        {
            terminal.Line(string.Create(
                CultureInfo.InvariantCulture,
                $"  {message.Reason}: {message.Mailbox}, {message.Folder}, UID {message.Uid}, id {message.Id}"));
        }

        if (messages.Count > MissingShownMax)
        {
            terminal.Line($"  {ExportNames.Summary} names more of them.");
        }
    }

    private static void ShowLeftOut(Terminal terminal, IReadOnlyList<string> lines)
    {
        terminal.Line("Not exported:");
        foreach (var line in lines)
        {
            terminal.Line($"  {line}");
        }
    }

    private static async Task<(string Root, ExportSummary Summary)> DownloadAsync(
        Func<Task<HttpResponseMessage>> request, string path, Terminal terminal, bool isQuiet,
        CancellationToken cancellationToken)
    {
        try
        {
            var directory = new ExportDirectory(path);
            using var answer = await request();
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
