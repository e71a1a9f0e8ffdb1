using System.Text;
using System.Text.Json;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Admin.Migration.UserImports;
using MailCluster.Frontend.Admin;
using MailCluster.Import.Moves;
using MailCluster.Import.Users;
using MailCluster.Shared.Text;
using static System.FormattableString;

namespace MailCluster.Import.Commands;

/// <summary>One run of "import export". It keeps what exists, so a failed run can be repeated.</summary>
/// <param name="tenant">The tenant that the operator has named, or null for the one in the export.</param>
internal sealed class ExportImport(
    AdminClient client, Terminal terminal, string root, string? tenant, bool isTrusted, bool isDryRun,
    CancellationToken cancellationToken)
{
    /// <summary>The node has reported that rights may have been withdrawn since the export.</summary>
    private bool _withholdsRights;

    public bool WithRights { get; init; }

    /// <summary>Marks the users as moving, and leaves their mail, scripts and items to "move run".</summary>
    public bool StartsMove { get; init; }

    /// <exception cref="SourceFault">The export cannot be read.</exception>
    public async Task RunAsync(string? passphrase, int iterations)
    {
        var summary = ReadSummary(root);
        var settings = new ExportedSettings(root, summary, passphrase);
        var (owner, id) = (tenant ?? summary.Tenant, Invariant($"{summary.Started:O}"));
        var isNew = owner is not null && await client.FindAsync(
            $"tenants/{AdminClient.Escape(owner)}", TenantJson.Default.TenantView, cancellationToken) is null;
        var start = StartsMove && !isDryRun && owner is not null
            ? await new ClusterStart(client, root, owner, cancellationToken).BeginAsync() : null;

        // If the export names its tenant, no row of users.csv can choose another one.
        var (users, domains) = await ImportUsersAsync(owner, id, iterations);
        if (isNew && users.Count == 0 && !isDryRun)
        {
            await client.SendAsync(
                HttpMethod.Post, "tenants", new(owner!), TenantJson.Default.NewTenant, cancellationToken);
        }

        if (StartsMove && !isDryRun)
        {
            var moving = await MoveCommand.SetAsync(client, MoveNames.Moving, users, false, cancellationToken);
            foreach (var user in moving.Skipped)
            {
                Warn($"{user.Address} is not moving: {user.Reason}");
            }
        }

        // Whoever edited the export could have put any tenant's name into it.
        await ImportScriptsAsync(
            users, owner, isSameTenant: isNew || tenant is null || (isTrusted && tenant == summary.Tenant));
        var skippedItems = await ImportCollectionsAsync(users);
        if (summary.Tenant is null)
        {
            Warn("this export is from version 0.6.0, so it has no settings other than quotas, forwarding and filters.");
        }
        else if (isNew || isTrusted || tenant is not null)
        {
            // Without users, the node cannot know that this run has added the tenant.
            var withRights = WithRights || (isNew && users.Count == 0);
            await settings.ImportAsync(
                client, terminal, owner!, new([], domains, isTrusted, isDryRun, id, withRights, StartsMove),
                cancellationToken);
        }
        else
        {
            Warn($"the settings were not imported, because the tenant {owner} exists. If the export is really that "
                + "tenant's, repeat the import with --tenant.");
        }

        if (start is not null)
        {
            Save(await start.EndAsync(isTrusted, domains));
        }

        if (summary.Lost + summary.Erased > 0)
        {
            Warn($"the export lacks the content of some messages. {ExportNames.Summary} has their number.");
        }

        var skipped = await ImportMailAsync(StartsMove ? [] : users, summary.Format == ExportSummary.Mbox);
        if (isDryRun)
        {
            terminal.Line("This was a dry run. Nothing was changed.");
        }

        ImportScreen.Refuse(skipped);
        ImportCollectionCommand.Refuse(skippedItems);
    }

    private static (string Name, string Domain) Split(string address)
    {
        var at = address.LastIndexOf('@');
        return (address[..at], DomainName.Fold(address[(at + 1)..]));
    }

    /// <summary>The name of a Sieve command cannot be escaped or computed, so the text must contain it.</summary>
    private static bool MaySendMail(SourceScript script)
    {
        try
        {
            var text = Encoding.UTF8.GetString(script.Read());
            return text.Contains("redirect", StringComparison.OrdinalIgnoreCase)
                || text.Contains("notify", StringComparison.OrdinalIgnoreCase);
        }
        catch (CommandException)
        {
            // The import of the script reports that it cannot be read.
            return false;
        }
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

    private void Warn(string text) => terminal.Error.WriteLine(SourceFiles.Visible($"Warning: {text}"));

    /// <summary>Unlike "move run", an import also works from a read-only directory.</summary>
    private void Save(ClusterBaseline? baseline)
    {
        try
        {
            baseline?.Save(root);
        }
        catch (CommandException fault)
        {
            Warn($"before \"move run --cluster\", repeat this import from a writable copy. {fault.Message}");
        }
    }

    /// <summary>Sends a large list in parts.</summary>
    /// <returns>The addresses of the users, and the domains of the users and aliases.</returns>
    private async Task<(List<string> Users, string[] Domains)> ImportUsersAsync(
        string? owner, string id, int iterations)
    {
        var files = new SourceFiles(Path.Combine(root, ExportNames.Users), Path.Combine(root, ExportNames.Aliases));
        var list = new UserList(null);
        ImportUsersCommand.ReadInto(list, files, null);
        var clear = ImportUsersCommand.ClearPasswords(list);
        ImportUsersCommand.Refuse(files, list.Faults);
        var (users, aliases, kept, warnings) = (0, 0, 0, new List<ImportNote>(list.Warnings));
        var rows = ImportUsersCommand.WithKeys(list.Users, clear, iterations, cancellationToken).ToArray();

        // A dry run knows the targets of the aliases only if they are in the same request.
        var empty = new NewImport([], [], owner, KeepsExisting: true, isDryRun)
        {
            Export = id, WithRights = WithRights, Moving = StartsMove,
        };
        foreach (var part in rows.Length + list.Aliases.Count <= ImportOperations.RowsMax
            ? [empty with { Users = rows, Aliases = list.Aliases }]
            : rows.Chunk(ImportOperations.RowsMax).Select(some => empty with { Users = some }).Concat(
                list.Aliases.Chunk(ImportOperations.RowsMax).Select(some => empty with { Aliases = some })))
        {
            var result = await client.PostAsync(
                "imports", part, UserImportJson.Default.NewImport, UserImportJson.Default.ImportView,
                cancellationToken);
            ImportUsersCommand.Refuse(
                files, result.Faults, "No mail was imported. Correct this, and repeat the import.");
            (users, aliases, kept) = (users + result.Users, aliases + result.Aliases, kept + result.Kept);
            warnings.AddRange(result.Warnings);
            _withholdsRights |= result.WithholdsRights;
        }

        warnings.ForEach(warning => terminal.Error.WriteLine($"Warning: {files.Describe(warning)}"));
        terminal.Line(
            Invariant($"{users:N0} users and {aliases:N0} aliases {(isDryRun ? "would be" : "were")} imported; ")
            + Invariant($"{kept:N0} were there already."));
        var addresses = list.Users.ConvertAll(static user => user.Address);
        var all = addresses.Concat(list.Aliases.Select(static alias => alias.Address));
        return (addresses, [.. all.Select(static address => Split(address).Domain).Distinct()]);
    }

    /// <summary>The tenant's script is not activated for another tenant, because it would affect others.</summary>
    private async Task ImportScriptsAsync(List<string> users, string? owner, bool isSameTenant)
    {
        foreach (var address in StartsMove ? [] : users)
        {
            var (name, domain) = Split(address);
            var directory = Path.Combine(root, ScriptExport.OfUser(ExportNames.OfMailbox(name, domain)));
            await SendAsync(new(address), ScriptFiles.OfExport(directory));
        }

        if (ScriptFiles.OfExport(Path.Combine(root, ScriptExport.OfTenant)) is [_, ..] shared
            && (owner is not null || users.Count > 0))
        {
            owner ??= isDryRun ? "of the export" : (await client.GetAsync(
                $"domains/{AdminClient.Escape(Split(users[0]).Domain)}", DomainJson.Default.DomainView,
                cancellationToken)).Tenant;
            await SendAsync(
                new(Tenant: owner), shared.ConvertAll(one => one with { IsActive = one.IsActive && isSameTenant }));
        }

        async Task SendAsync(SieveScope scope, List<SourceScript> scripts)
        {
            // The active script may include the one that sends mail.
            var withheld = _withholdsRights && scripts.Exists(MaySendMail)
                ? scripts.Find(static one => one.IsActive)?.Name : null;
            if (isDryRun)
            {
                scripts.ForEach(one => terminal.Line(SourceFiles.Visible(
                    $"Would import: the script {one.Name} of {scope}{(one.Name == withheld ? ", inactive" : "")}.")));
                return;
            }

            var results = await ScriptImport.RunAsync(
                client, scope, scripts.ConvertAll(one => one with { IsActive = one.IsActive && withheld is null }),
                isDryRun: false, cancellationToken);
            if (results.Exists(one => one is { Result: ImportedScript.Imported } && one.Name == withheld))
            {
                Warn($"the script {withheld} of {scope} is stored inactive, because it can redirect mail and may have "
                    + "been removed since the export. Check it, and use \"sieve activate\".");
            }

            foreach (var line in ScriptImport.Describe(results))
            {
                terminal.Line(SourceFiles.Visible($"{scope}: {line}"));
            }
        }
    }

    /// <returns>The number of items that were skipped.</returns>
    private async Task<int> ImportCollectionsAsync(List<string> users)
    {
        var skipped = 0;
        foreach (var address in users)
        {
            var (name, domain) = Split(address);
            var path = Path.Combine(root, ExportNames.OfCollections(name, domain));
            if (!isDryRun)
            {
                skipped += await ImportCollectionCommand.ImportExportedAsync(
                    client, terminal, path, address, withItems: !StartsMove, cancellationToken);
            }
            else if (Directory.Exists(path))
            {
                terminal.Line($"Would import: calendars and contacts of {address}.");
            }
        }

        return skipped;
    }

    /// <returns>The number of messages that were skipped.</returns>
    private async Task<long> ImportMailAsync(List<string> users, bool isMbox)
    {
        var (screen, skipped) = (new ImportScreen(terminal, isJson: false), 0L);
        foreach (var address in users)
        {
            var (name, domain) = Split(address);
            var path = Path.Combine(root, ExportNames.OfMailbox(name, domain));
            if (!Directory.Exists(path))
            {
                terminal.Error.WriteLine($"Warning: the export has no mail for {address}: {path} is missing.");
                continue;
            }

            var report = new ImportReport(address, path, isDryRun);
            await screen.RunAsync(
                client, report, isMbox ? Mboxes(path) : MaildirFolders.Open(path, null), cancellationToken);
            screen.Show(report);
            skipped += report.SkippedCount;
        }

        return skipped;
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
