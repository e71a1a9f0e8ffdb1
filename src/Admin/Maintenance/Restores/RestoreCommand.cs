using System.CommandLine;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.SealedPasswords;
using MailCluster.Admin.Commands;
using MailCluster.Storage;
using MailCluster.Storage.Backups;
using static System.FormattableString;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>The commands "tenant restore-backup", "mailbox restore-backup" and "restores".</summary>
internal sealed class RestoreCommand(Terminal terminal, AdminTarget target, bool isTenant)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly Argument<string> _name = isTenant
        ? new("tenant") { Description = "The name that the tenant has in the backup" }
        : new("address") { Description = "The address that the user has in the backup" };

    private readonly Option<string?> _file = new("--file")
    {
        Description = "A file on this machine that 'mailcluster backup' wrote",
    };

    private readonly Option<string?> _database = new("--database")
    {
        Description = "The connection string or URI of a restored PostgreSQL copy; PGPASSWORD can hold the password",
    };

    private readonly Option<string?> _backup = new("--backup")
    {
        Description = "A backup that the node itself reads, as 'restores --backups' lists it",
    };

    private readonly Option<string?> _masterKey = new("--master-key")
    {
        Description = "The file with the backup's master key, if the backup comes from another store",
    };

    private readonly Option<bool> _withoutPasswords = new("--without-passwords")
    {
        Description = "Leaves out the sealed passwords that cannot be read, if the backup's master key is lost",
    };

    private readonly Option<bool> _noRevive = new("--no-revive")
    {
        Description = "Leaves out the domains, users and aliases that were removed after the backup",
    };

    private readonly Option<string?> _folder = new("--folder")
    {
        Description = "Restores only the mail of this folder and its subfolders, by its name in the backup",
    };

    private readonly Option<bool> _bucketCopy = new("--use-bucket-copy")
    {
        Description = "Also looks for lost objects in the copy of the bucket that Restore.BucketCopy names",
    };

    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Shows what would be brought back, and changes nothing",
    };

    private readonly Option<bool> _json = new("--json") { Description = "Prints the result as JSON, without progress" };

    public static void AddTo(AdminCommands commands)
    {
        commands.AddToGroup("tenant", static (terminal, target) => new RestoreCommand(terminal, target, true).Make());
        commands.AddToGroup("mailbox", static (terminal, target) => new RestoreCommand(terminal, target, false).Make());
        commands.Add(List);
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var backups =
            new Option<bool>("--backups") { Description = "Lists the backups that the node can read instead" };
        var command = new Command("restores", "Lists the latest restores of tenants and mailboxes from backups")
        {
            backups,
        };
        command.SetExamples("restores", "restores --backups");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            if (arguments.GetValue(backups))
            {
                var found = await client.GetAsync("backups", RestoreJson.Default.PageBackupView, cancellationToken);
                terminal.Table(
                    ["Backup", "Kind", "Written (UTC)"],
                    [
                        .. found.Items.Select(static row =>
                            new[] { row.Name, row.Kind, row.Written is { } at ? TimeText.Write(at) : "" }),
                    ],
                    "The node has no backups. Set Restore.Directory or Restore.Databases.");
                return;
            }

            var jobs = await client.GetAsync("restores", RestoreJson.Default.PageRestoreView, cancellationToken);
            terminal.Table(
                ["Started (UTC)", "Subject", "Backup", "State", "Messages", "Restored", "Error"],
                [
                    .. jobs.Items.Select(static row => new[]
                    {
                        TimeText.Write(row.Started), row.Subject, row.Backup, row.State,
                        Invariant($"{row.Handled} of {row.Messages}"), Invariant($"{row.Restored}"), row.Error ?? "",
                    }),
                ],
                "Nothing has been restored from a backup yet.", "Backup");
        });
    }

    private static IEnumerable<string> Shortfalls(RestoreView view)
    {
        if (view.LeftOut > 0)
        {
            yield return Invariant(
                $"{view.LeftOut:N0} domains or users with {view.Skipped:N0} messages were left out.");
        }

        if (view.NotRestored > 0)
        {
            yield return Invariant($"{view.NotRestored:N0} messages of the backup could not be restored.");
        }

        if (view.Unreadable > 0)
        {
            yield return Invariant($"{view.Unreadable:N0} messages stay unreadable.");
        }

        if (view.NotRestored + view.Unreadable > 0)
        {
            yield return "Another backup or a copy of the bucket (--use-bucket-copy) may have them.";
        }
    }

    private static async Task<RestoreView> FollowAsync(
        AdminClient client, NewRestore wanted, bool isDryRun, Action<long, long> progress,
        CancellationToken cancellationToken)
    {
        if (isDryRun)
        {
            return await client.PostAsync(
                "restores/preview", JsonContent.Create(wanted, RestoreJson.Default.NewRestore),
                Timeout.InfiniteTimeSpan, RestoreJson.Default.RestoreView, cancellationToken);
        }

        var view = await client.PostAsync(
            "restores", wanted, RestoreJson.Default.NewRestore, RestoreJson.Default.RestoreView, cancellationToken);
        while (view.State == RestoreView.Running)
        {
            await Task.Delay(PollInterval, TimeProvider.System, cancellationToken);
            view = await client.GetAsync(
                Invariant($"restores/{view.Id}"), RestoreJson.Default.RestoreView, cancellationToken);
            progress(view.Handled, view.Messages);
        }

        return view;
    }

    /// <summary>Sends only the start as a dry run, because the refusal of a large upload would not arrive.</summary>
    private static async Task CheckOptionsAsync(
        AdminClient client, IAsyncEnumerable<BackupEntry> entries, NewRestore wanted,
        CancellationToken cancellationToken)
    {
        using var start = new BackupWire(entries.Take(1), static _ => { }) { HasNewOption = true };
        start.Headers.ContentType = new(BackupWire.MediaType);
        var query = new UrlQuery("restores/upload").Add("dryRun", "true")
            .Add("noRevive", wanted.NoRevive ? "true" : null)
            .Add("useBucketCopy", wanted.UseBucketCopy ? "true" : null);
        _ = await client.PostAsync(
            query.ToString(), start, Timeout.InfiniteTimeSpan, RestoreJson.Default.RestoreView, cancellationToken);
    }

    /// <summary>Checks the key here too, because the node's refusal of a large upload would not arrive.</summary>
    private async Task<BackupSelection> SelectAsync(
        AdminClient client, BackupReader backup, NewRestore wanted, ParseResult arguments,
        CancellationToken cancellationToken)
    {
        if (arguments.GetValue(_masterKey) is { } keyFile)
        {
            await backup.UseKeyAsync(keyFile, cancellationToken);
        }

        var found = await BackupSources.SelectAsync(backup, wanted, cancellationToken);
        var selection = found.Value ?? throw new CommandException(ExitCode.NoInput, found.Refusal!.Detail);
        if (arguments.GetValue(_withoutPasswords) || selection.Start.PasswordKey is not { } key)
        {
            return selection with { Start = selection.Start with { PasswordKey = null } };
        }

        return key.RefusalBy((await SealingCommand.ReadAsync(client, cancellationToken)).DataKey) is { } needsKey
            ? throw new CommandException(ExitCode.Refused, needsKey) : selection;
    }

    private async Task<RestoreView> UploadAsync(
        AdminClient client, BackupReader backup, NewRestore wanted, ParseResult arguments, Action<long, long> progress,
        CancellationToken cancellationToken)
    {
        var selection = await SelectAsync(client, backup, wanted, arguments, cancellationToken);
        var hasNewOption = wanted.UseBucketCopy || wanted.Folder is not null;
        if (hasNewOption)
        {
            await CheckOptionsAsync(client, backup.ReadAsync(selection, cancellationToken), wanted, cancellationToken);
        }

        using var content = new BackupWire(
            backup.ReadAsync(selection, cancellationToken), sent => progress(sent, selection.Start.Messages))
        {
            HasNewOption = hasNewOption,
        };
        content.Headers.ContentType = new(BackupWire.MediaType);
        var query = new UrlQuery("restores/upload").Add("noRevive", wanted.NoRevive ? "true" : null)
            .Add("dryRun", arguments.GetValue(_dryRun) ? "true" : null)
            .Add("useBucketCopy", wanted.UseBucketCopy ? "true" : null);
        try
        {
            return await client.PostAsync(
                query.ToString(), content, Timeout.InfiniteTimeSpan, RestoreJson.Default.RestoreView,
                cancellationToken);
        }
        catch (CommandException failure) when (failure.Code == ExitCode.NoNode)
        {
            if (content.Failure is { } damage)
            {
                throw new StoreUnavailableException(damage.Message, damage);
            }

            // A node that refuses or fails closes the connection before a large upload has ended.
            var jobs = await client.GetAsync("restores", RestoreJson.Default.PageRestoreView, cancellationToken);
            throw new CommandException(ExitCode.Refused, "The node broke off the upload. " + jobs.Items switch
            {
                [{ State: RestoreView.Running } other, ..] => $"The restore of {other.Subject} is running.",
                [{ Error: { } error } last, ..] => $"The last restore, of {last.Subject}, failed: {error}",
                _ => "Check that the token may change the host, and that the node has free disk space.",
            });
        }
    }

    private Command Make()
    {
        var command = new Command(
            "restore-backup",
            isTenant
                ? "Restores a tenant's missing domains, users, aliases and mail from a backup, while the node runs"
                : "Restores a mailbox's missing folders and messages from a backup, while the node runs")
        {
            _name, _file, _database, _backup, _masterKey, _withoutPasswords, _noRevive, _folder, _bucketCopy, _dryRun,
            _json,
        };
        var start = isTenant ? "tenant restore-backup 'Example Ltd'" : "mailbox restore-backup ann@example.test";
        command.SetExamples(
            $"{start} --file /backup/mail.db", $"{start} --database 'Host=db2;Database=copy;Username=mailcluster'");
        command.Validators.Add(result =>
        {
            if (((Option<string?>[])[_file, _database, _backup]).Select(result.GetValue).OfType<string>().ToArray()
                is not [{ Length: > 0 }])
            {
                result.AddError("Name the backup with one of --file, --database and --backup.");
            }
            else if (result.GetValue(_masterKey) is "")
            {
                result.AddError("--master-key needs a file name.");
            }
            else if (result.GetValue(_backup) is not null
                && (result.GetValue(_masterKey) is not null || result.GetValue(_withoutPasswords)))
            {
                result.AddError("--master-key and --without-passwords need --file or --database.");
            }
        });
        command.SetAction(RunAsync);
        return command;
    }

    private async Task RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        using var client = target.Connect(arguments);
        var name = arguments.GetRequiredValue(_name);
        var wanted = new NewRestore(
            arguments.GetValue(_backup) ?? "", isTenant ? name : null, isTenant ? null : name,
            arguments.GetValue(_noRevive), arguments.GetValue(_folder), arguments.GetValue(_bucketCopy));
        var isDryRun = arguments.GetValue(_dryRun);
        try
        {
            await using var local = arguments.GetValue(_file) is { } file
                ? await BackupReader.OpenFileAsync(file, cancellationToken)
                : arguments.GetValue(_database) is { } database
                    ? await BackupReader.OpenDatabaseAsync(database, TimeProvider.System, cancellationToken)
                    : null;
            var view = await ProgressDisplay.RunAsync(
                terminal, isDryRun ? "Comparing" : "Restoring", arguments.GetValue(_json),
                progress => local is null
                    ? FollowAsync(client, wanted, isDryRun, progress, cancellationToken)
                    : UploadAsync(client, local, wanted, arguments, progress, cancellationToken));
            Show(view, arguments.GetValue(_json));
        }
        catch (Exception failure) when (failure is StoreOpenException or StoreUnavailableException)
        {
            throw new CommandException(ExitCode.NoInput, $"The backup cannot be read: {failure.Message}");
        }
    }

    private void Show(RestoreView view, bool isJson)
    {
        if (isJson)
        {
            terminal.Json(view, RestoreJson.Default.RestoreView);
        }
        else
        {
            foreach (var warning in view.Warnings)
            {
                terminal.Error.WriteLine($"Warning: {warning}");
            }

            foreach (var problem in view.Problems)
            {
                terminal.Line(problem);
            }

            var (were, back) = view.DryRun ? ("would be", "Would bring back") : ("were", "Brought back");
            foreach (var line in view.Revived.Select(entry => $"{back}: {entry}")
                .Concat(view.NotRevived.Select(static entry => $"Stays removed: {entry}")))
            {
                terminal.Line(line);
            }

            terminal.Line(
                Invariant($"{view.Subject}: {view.Restored:N0} messages {were} restored, and {view.AlreadyThere:N0} ")
                + $"were still there. {(view.DryRun ? "To add" : "Added")} again: "
                + Invariant($"{view.NewDomains:N0} domains, {view.NewUsers:N0} users, {view.NewAliases:N0} aliases."));
            if (view.Repaired > 0)
            {
                terminal.Line(Invariant($"{view.Repaired:N0} unreadable messages {were} repaired."));
            }

            if (view.Renewed > 0)
            {
                terminal.Line(Invariant($"{view.Renewed:N0} messages got a new UID, so clients replace their notice."));
            }

            if (view.RestoredItems > 0)
            {
                terminal.Line(Invariant($"{view.RestoredItems:N0} events, tasks and contacts {were} restored."));
            }

            if (view.DryRun)
            {
                terminal.Line("This was a dry run. Nothing was changed.");
            }
        }

        if (view.Error is { } error)
        {
            throw new CommandException(
                ExitCode.Refused, $"The restore failed: {error} Repeat it; no message will be restored twice.");
        }

        if (view.IsPartial)
        {
            throw new CommandException(ExitCode.Refused, string.Join(' ', Shortfalls(view)));
        }
    }
}
