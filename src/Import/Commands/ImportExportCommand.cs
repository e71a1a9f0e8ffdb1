using System.CommandLine;
using System.Text.Json;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains;
using MailCluster.Admin.Exports;
using MailCluster.Admin.Sieve;
using MailCluster.Admin.UserImports;
using MailCluster.Frontend.Admin;
using MailCluster.Import.Users;
using MailCluster.Shared.Text;
using static System.FormattableString;

namespace MailCluster.Import.Commands;

/// <summary>The "import export" command, which reads a whole directory that "mailcluster export" has written.</summary>
internal static class ImportExportCommand
{
    public static Command Make(Terminal terminal)
    {
        var (path, target) = (new Argument<string>("directory") { Description = "The export" }, new AdminTarget());
        var tenant = new Option<string?>("--tenant")
        {
            Description = "The tenant that owns the imported domains. Default: the tenant in users.csv",
        };
        var command = new Command(
            "export", "Imports the users, mail and collections that 'mailcluster export' wrote; keeps what exists")
        {
            path, tenant,
        };
        target.AddTo(command);
        command.SetExamples("import export /backup/example");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var root = arguments.GetRequiredValue(path);
            try
            {
                var isMbox = ReadSummary(root).Format == ExportSummary.Mbox;
                var users = await ImportUsersAsync(
                    client, terminal, root, arguments.GetValue(tenant), target.ScramIterations(arguments),
                    cancellationToken);
                await ImportScriptsAsync(
                    client, terminal, root, users, arguments.GetValue(tenant) is null, cancellationToken);
                await ImportMailAsync(client, terminal, root, users, isMbox, cancellationToken);
            }
            catch (Exception fault) when (fault is SourceFault or IOException or UnauthorizedAccessException)
            {
                throw new CommandException(ExitCode.NoInput, SourceFiles.Visible($"{root}: {fault.Message}"));
            }
        });
    }

    private static ExportSummary ReadSummary(string root)
    {
        try
        {
            return JsonSerializer.Deserialize(
                File.ReadAllText(Path.Combine(root, ExportNames.Summary)), ExportJson.Default.ExportSummary)
                ?? throw new JsonException();
        }
        catch (Exception fault) when (fault is FileNotFoundException or DirectoryNotFoundException or JsonException)
        {
            throw new SourceFault($"{ExportNames.Summary} is missing or damaged, so this is not a whole export.");
        }
    }

    /// <summary>Sends a large list in parts. Existing entries are kept, so a failed run can be repeated.</summary>
    /// <returns>The addresses of the users.</returns>
    private static async Task<List<string>> ImportUsersAsync(
        AdminClient client, Terminal terminal, string root, string? tenant, int iterations,
        CancellationToken cancellationToken)
    {
        var files = new SourceFiles(Path.Combine(root, ExportNames.Users), Path.Combine(root, ExportNames.Aliases));
        var list = new UserList(null);
        ImportUsersCommand.ReadInto(list, files, null);
        var clear = ImportUsersCommand.ClearPasswords(list);
        ImportUsersCommand.Refuse(files, list.Faults);
        var (users, aliases, kept, warnings) = (0, 0, 0, new List<ImportNote>(list.Warnings));
        foreach (var part in ImportUsersCommand.WithKeys(list.Users, clear, iterations, cancellationToken)
            .Chunk(ImportOperations.RowsMax).Select(some => new NewImport(some, [], tenant, KeepsExisting: true))
            .Concat(list.Aliases.Chunk(ImportOperations.RowsMax).Select(some => new NewImport([], some, tenant, true))))
        {
            var result = await client.PostAsync(
                "imports", part, UserImportJson.Default.NewImport, UserImportJson.Default.ImportView,
                cancellationToken);
            ImportUsersCommand.Refuse(
                files, result.Faults, "No mail was imported. Correct this, and repeat the import.");
            (users, aliases, kept) = (users + result.Users, aliases + result.Aliases, kept + result.Kept);
            warnings.AddRange(result.Warnings);
        }

        warnings.ForEach(warning => terminal.Error.WriteLine($"Warning: {files.Describe(warning)}"));
        terminal.Line(
            Invariant($"{users:N0} users and {aliases:N0} aliases were imported; {kept:N0} were there already."));
        return list.Users.ConvertAll(static user => user.Address);
    }

    /// <param name="isSameTenant">
    /// If false, the tenant's script is not activated, because it would affect others.
    /// </param>
    private static async Task ImportScriptsAsync(
        AdminClient client, Terminal terminal, string root, List<string> users, bool isSameTenant,
        CancellationToken cancellationToken)
    {
        foreach (var address in users)
        {
            var at = address.LastIndexOf('@');
            var mailbox = ExportNames.OfMailbox(address[..at], DomainName.Fold(address[(at + 1)..]));
            await RunAsync(new(address), ScriptFiles.OfExport(Path.Combine(root, ScriptExport.OfUser(mailbox))));
        }

        if (ScriptFiles.OfExport(Path.Combine(root, ScriptExport.OfTenant)) is [_, ..] shared
            && users is [var user, ..])
        {
            var domain = await client.GetAsync(
                $"domains/{AdminClient.Escape(user[(user.LastIndexOf('@') + 1)..])}", DomainJson.Default.DomainView,
                cancellationToken);
            await RunAsync(
                new(Tenant: domain.Tenant),
                    shared.ConvertAll(one => one with { IsActive = one.IsActive && isSameTenant }));
        }

        async Task RunAsync(SieveScope scope, List<SourceScript> scripts)
        {
            var results = await ScriptImport.RunAsync(client, scope, scripts, isDryRun: false, cancellationToken);
            foreach (var line in ScriptImport.Describe(results))
            {
                terminal.Line(SourceFiles.Visible($"{scope}: {line}"));
            }
        }
    }

    private static async Task ImportMailAsync(
        AdminClient client, Terminal terminal, string root, List<string> users, bool isMbox,
        CancellationToken cancellationToken)
    {
        var (screen, skipped, skippedItems) = (new ImportScreen(terminal, isJson: false), 0L, 0);
        foreach (var address in users)
        {
            var at = address.LastIndexOf('@');
            var (name, domain) = (address[..at], DomainName.Fold(address[(at + 1)..]));
            skippedItems += await ImportCollectionCommand.ImportExportedAsync(
                client, terminal, Path.Combine(root, ExportNames.OfCollections(name, domain)), address,
                cancellationToken);
            var path = Path.Combine(root, ExportNames.OfMailbox(name, domain));
            if (!Directory.Exists(path))
            {
                terminal.Error.WriteLine($"Warning: the export has no mail for {address}: {path} is missing.");
                continue;
            }

            var report = new ImportReport(address, path, DryRun: false);
            await screen.RunAsync(
                client, report, isMbox ? Mboxes(path) : MaildirFolders.Open(path, null), cancellationToken);
            screen.Show(report);
            skipped += report.SkippedCount;
        }

        ImportScreen.Refuse(skipped);
        ImportCollectionCommand.Refuse(skippedItems);
    }

    private static SourceFolder[] Mboxes(string directory) =>
    [
        .. from file in Directory.EnumerateFiles(directory, "*.mbox").Order(StringComparer.Ordinal)
        let name = Path.GetFileNameWithoutExtension(file)
        let messages = new MboxSource(file, MboxQuoting.Rd, takesUniqueIds: false) { ExportedFolder = name }
        select FolderDetails.Read(Path.ChangeExtension(file, ExportNames.FolderDetails))
            .ApplyTo(new(SourceFolder.NameOf(name.Split('.')), null, true, messages)),
    ];
}
