using System.CommandLine;
using System.Text.Json;
using MailCluster.Actors.Collections;
using MailCluster.Admin.Calendars.Collections;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Calendars.Files;
using MailCluster.Import.Users;
using static System.FormattableString;

namespace MailCluster.Import.Commands;

/// <summary>
/// The commands "import calendar" and "import contacts". The files are converted here and sent in parts, so their size
/// is not bound by that of a request.
/// </summary>
internal sealed class ImportCollectionCommand(AdminClient client, string address, CollectionKind kind)
{
    private const long FileOctetsMax = 1024 * 1024 * 1024;

    private CollectionImportView _view = new();

    public static Command Make(Terminal terminal, CollectionKind kind)
    {
        var extension = kind == CollectionKind.Calendar ? ".ics" : ".vcf";
        var paths = new Argument<string[]>("files")
        {
            Description = $"{extension} files, or ZIP archives or directories that contain them",
            Arity = ArgumentArity.OneOrMore,
        };
        var into = new Option<string?>("--into")
        {
            Description = $"The {kind.Noun()} to fill, which is created if it is missing. Default: the default one"
                + (kind == CollectionKind.Calendar ? "; in a ZIP archive, the calendar that each file names" : ""),
        };
        var replace = new Option<bool>("--replace") { Description = "Overwrites items that have the same UID" };
        var charset = new Option<string?>("--charset")
        {
            Description = "The character set of a file that is not in Unicode, such as windows-1251",
        };
        var command = new Command(
            kind.Word(),
            kind == CollectionKind.Calendar
                ? "Imports events and tasks from iCalendar files, without sending invitations"
                : "Imports contacts from vCard 2.1, 3.0 and 4.0 files")
        {
            paths, into, replace, charset,
        };
        var common = new ImportOptions(command, canMirror: false);
        command.SetExamples(
            $"import {kind.Word()} ann{extension} --mailbox ann@example.test",
            $"import {kind.Word()} takeout.zip --mailbox ann@example.test --dry-run");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = common.Target.Connect(arguments);
            var request = new CollectionImportRequest(
                arguments.GetValue(into), arguments.GetValue(replace), arguments.GetValue(charset),
                common.IsDryRun(arguments));
            var import = new ImportCollectionCommand(client, common.MailboxOf(arguments)!, kind);
            var view = await ProgressDisplay.RunAsync(
                terminal, "Importing", common.IsJson(arguments) || !terminal.IsInteractive,
                progress => import.RunAsync(arguments.GetRequiredValue(paths), request, progress, cancellationToken));
            if (common.IsJson(arguments))
            {
                terminal.Json(view, CollectionJson.Default.CollectionImportView);
            }
            else
            {
                Show(terminal, view, request.DryRun == true);
            }

            Refuse(view.SkippedCount);
        });
        return command;
    }

    /// <summary>Imports the collections that "export" has written for a user. Returns the skipped items.</summary>
    public static async Task<int> ImportExportedAsync(
        AdminClient client, Terminal terminal, string directory, string address, bool withItems,
        CancellationToken cancellationToken)
    {
        var (list, skipped) = (Path.Combine(directory, ExportNames.CollectionList), 0);
        foreach (var entry in File.Exists(list) ? ReadList(list) : [])
        {
            var (segment, wanted, files) = entry;
            var path = CollectionCommands.PathOf(address);
            var present = await client.ListAsync(path, CollectionJson.Default.PageCollectionView, cancellationToken);
            if (!present.Exists(each => each.Kind == segment && each.Name == wanted.Name))
            {
                // A client may have stored a name or a colour that the API does not accept.
                await client.SendAsync(
                    HttpMethod.Post, $"{path}/{segment}",
                    wanted with
                    {
                        DisplayName = CollectionNames.Check(wanted.DisplayName) is null
                            ? wanted.DisplayName
                            : "Imported",
                        Color = CollectionNames.IsColor(wanted.Color) ? wanted.Color : null,
                    },
                    CollectionJson.Default.NewCollection, cancellationToken);
            }

            if (entry is { TakesInvitations: true, Collection.Name: { } name })
            {
                await client.PutAsync($"{path}/{segment}/{AdminClient.Escape(name)}/invitations", cancellationToken);
            }

            if (!withItems)
            {
                continue;
            }

            var import = new ImportCollectionCommand(client, address, CollectionKinds.Parse(segment)!.Value);
            var view = await import.RunAsync(
                [.. files.Select(file => Path.Combine(directory, Path.GetFileName(file)))],
                new(wanted.Name, null, null, null), static (_, _) => { }, cancellationToken);
            Show(terminal, view with { Collections = [$"{wanted.DisplayName} of {address}"] }, isDryRun: false);
            skipped += view.SkippedCount;
        }

        return skipped;
    }

    public static void Refuse(int skipped)
    {
        if (skipped > 0)
        {
            throw new CommandException(ExitCode.Refused, Invariant($"Not imported: {Items(skipped)}."));
        }
    }

    private static string Items(int count) => count == 1 ? "1 item" : Invariant($"{count:N0} items");

    private static ExportedCollection[] ReadList(string path)
    {
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllText(path), CollectionJson.Default.ExportedCollectionArray)
                is { } list && list.All(static each => each is { Collection.DisplayName: not null, Files: not null }
                    && CollectionKinds.Parse(each.Kind) is not null && !each.Files.Contains(null))
                ? list
                : throw new JsonException();
        }
        catch (JsonException)
        {
            throw new CommandException(ExitCode.NoInput, SourceFiles.Visible($"{path} is damaged."));
        }
    }

    private static void Show(Terminal terminal, CollectionImportView view, bool isDryRun)
    {
        foreach (var line in view.Warnings.Select(static text => $"Warning: {text}")
            .Concat(view.Skipped.Select(static item => $"Skipped {item}")))
        {
            terminal.Error.WriteLine(SourceFiles.Visible(line));
        }

        terminal.Line(SourceFiles.Visible(
            (view.Collections.Count > 0 ? $"{string.Join(", ", view.Collections)}: " : "")
            + Invariant($"{Items(view.Imported)} {(isDryRun ? "would be imported" : "imported")}, ")
            + (view.Replaced > 0 ? Invariant($"{view.Replaced:N0} replaced, ") : "")
            + Invariant($"{view.AlreadyThere:N0} already there, {view.SkippedCount:N0} skipped.")));
    }

    private static CommandException Unreadable(string path, string reason) =>
        new(ExitCode.NoInput, SourceFiles.Visible($"{path}: {reason}"));

    private string[] FilesOf(string path) =>
        !Directory.Exists(path) ? File.Exists(path) ? [path] : throw Unreadable(path, "There is no such file.")
        : Directory.EnumerateFiles(path, "*", new EnumerationOptions { RecurseSubdirectories = true })
            .Where(file => ImportFile.IsOfKind(file, kind)).Order(StringComparer.Ordinal).ToArray() is [_, ..] found
            ? found
            : throw Unreadable(path, "The directory has no files of this kind.");

    private async Task<CollectionImportView> RunAsync(
        string[] paths, CollectionImportRequest request, Action<long, long> progress,
        CancellationToken cancellationToken)
    {
        string[] files = [.. paths.SelectMany(FilesOf)];
        _ = await client.ListAsync(
            CollectionCommands.PathOf(address), CollectionJson.Default.PageCollectionView, cancellationToken);
        foreach (var (index, path) in files.Index())
        {
            try
            {
                var content = new FileInfo(path).Length <= FileOctetsMax
                    ? await File.ReadAllBytesAsync(path, cancellationToken)
                    : throw new ImportFileException("The file is larger than 1 GiB. Import it in parts.");
                foreach (var file in ImportFile.Open(content, kind, request.Charset, FileOctetsMax))
                {
                    await SendAsync(
                        file, path, request, share => progress((long)((index + share) * 100), files.Length * 100L),
                        cancellationToken);
                }
            }
            catch (Exception failure)
                when (failure is ImportFileException or IOException or UnauthorizedAccessException)
            {
                _view = files.Length > 1
                    ? _view.Plus(CollectionImportView.Of(new(path, 0, "the whole file", failure.Message)))
                    : throw Unreadable(path, failure.Message);
            }
        }

        progress(1, 1);
        return _view;
    }

    private async Task SendAsync(
        ImportFile file, string path, CollectionImportRequest request, Action<double> progress,
        CancellationToken cancellationToken)
    {
        var query = new UrlQuery($"{CollectionCommands.PathOf(address)}/{kind.Segment()}/import")
            .Add("into", ImportBatches.TargetOf(file, request.Into))
            .Add("replace", request.Replace == true ? "true" : null)
            .Add("dryRun", request.DryRun == true ? "true" : null).ToString();
        var (done, total) = (0.0, file.Count);
        foreach (var batch in ImportBatches.Of(file, Note, cancellationToken))
        {
            var octets = new MemoryStream();
            batch.ForEach(item => octets.Write(item.Data));
            using var content = new ByteArrayContent(octets.GetBuffer(), 0, (int)octets.Length);
            content.Headers.ContentType = new(CollectionEndpoints.FileType);
            var answer = await client.PostAsync(
                query, content, octets.Length, CollectionJson.Default.CollectionImportView, cancellationToken);

            // The node's line numbers are those of the part, not of the file.
            var skipped = answer.Skipped.Select(item => item with { File = file.Name, Line = 0 });
            Note(answer with { Skipped = [.. skipped] });
            progress((done += batch.Count) / total);
        }

        void Note(CollectionImportView part) => _view = _view.Plus(part with
        {
            Skipped = [.. part.Skipped.Select(item => item with { File = Path.Join(path, item.File) })],
            Warnings = [.. part.Warnings.Select(text => $"{path}: {text}")],
        });
    }
}
