using System.CommandLine;
using MailCluster.Actors.Collections;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Mailboxes;
using MailCluster.Admin.Sharing.SharedMailboxes;
using MailCluster.Import.Passes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Import.Commands;

/// <summary>The "import" command, which copies users and mail from another server into a running node.</summary>
internal static class ImportCommand
{
    private const string Dovecot = "dovecot";
    private const string XUidl = "x-uidl";

    public static Command Make(Terminal terminal)
    {
        var command = new Command(
            "import",
            "Imports users and mail from another server into a running node; skips mail that is already imported")
        {
            Maildir(terminal),
            Mbox(terminal),
            ImportImapCommand.Make(terminal),
            ImportUsersCommand.Make(terminal),
            ImportUsersCommand.MakeAliases(terminal), ImportExportCommand.Make(terminal),
            ImportCollectionCommand.Make(terminal, CollectionKind.Calendar),
            ImportCollectionCommand.Make(terminal, CollectionKind.AddressBook),
        };
        return command;
    }

    private static Command Maildir(Terminal terminal)
    {
        var path = new Argument<string>("path") { Description = "The directory that contains cur and new" };
        var uidl = new Option<string?>("--uidl-from")
        {
            Description = "With the value dovecot, keeps the POP3 unique-ids from the file dovecot-uidlist. Default: "
                + "assigns new ids",
        };
        uidl.AcceptOnlyFromAmong(Dovecot);
        var format = new Option<string>("--uidl-format")
        {
            Description = "The value of pop3_uidl_format on the old Dovecot server, for --uidl-from",
            DefaultValueFactory = _ => UniqueIdFormat.Default,
        };
        var inboxOnly = new Option<bool>("--inbox-only") { Description = "Imports only the inbox, no other folders" };
        var sieve = SieveOption("those that Dovecot keeps beside the Maildir, unless --inbox-only is given");
        var isPublic = new Option<bool>("--public")
        {
            Description = "Imports the root of a public namespace into the shared mailbox that --mailbox names",
        };
        var command = new Command("maildir", "Imports a Maildir with its folders, access rights and Sieve scripts")
        {
            path, uidl, format, inboxOnly, sieve, isPublic,
        };
        var common = new ImportOptions(command);
        command.SetExamples(
            "import maildir /var/mail/ann/Maildir --mailbox ann@example.test --uidl-from dovecot",
            "import maildir /var/mail/public --public --mailbox public@example.test",
            "import maildir /var/mail/ann/Maildir --mailbox ann@example.test --dry-run");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            var fault = "";
            var ids = arguments.GetValue(uidl) is null
                ? null
                : UniqueIdFormat.Parse(arguments.GetRequiredValue(format), out fault)
                    ?? throw new CommandException(ExitCode.Usage, $"--uidl-format: {fault}.");
            var folder = arguments.GetRequiredValue(path);
            var isInboxOnly = arguments.GetValue(inboxOnly);
            if (isInboxOnly && common.MirroringOf(arguments) != Mirroring.Off)
            {
                throw new CommandException(ExitCode.Usage, "--mirror must see all folders. Leave out --inbox-only.");
            }

            var isRoot = arguments.GetValue(isPublic);
            if (isRoot)
            {
                using var client = common.Target.Connect(arguments);
                await RequireSharedAsync(client, common.MailboxOf(arguments)!, cancellationToken);
            }

            var paths = new MaildirPaths(folder) { FollowsAll = common.SharingOf(arguments) == SourceSharing.Allowed };
            await RunAsync(
                common, arguments, terminal, folder,
                () => isInboxOnly ? Inbox(new MaildirSource(folder, ids, "", paths))
                    : MaildirFolders.Open(folder, ids, isRoot, paths),
                () => arguments.GetValue(sieve) is null && !isInboxOnly && !isRoot
                    ? ScriptFiles.BesideMaildir(folder) : Scripts(arguments.GetValue(sieve)),
                isInboxOnly, cancellationToken);
        });
        return command;
    }

    private static Command Mbox(Terminal terminal)
    {
        var path = new Argument<string>("path") { Description = "The mbox file" };
        var format = new Option<string>("--mbox-format")
        {
            Description = "The mbox variant. With rd (mboxrd), one \">\" is removed from \">From \", \">>From \" and "
                + "so on. With o (mboxo), it is removed only from \">From \"",
            DefaultValueFactory = _ => "rd",
        };
        format.AcceptOnlyFromAmong("rd", "o");
        var uidl = new Option<string?>("--uidl-from")
        {
            Description = "With the value x-uidl, keeps the POP3 unique-ids from the X-UIDL headers. Default: assigns "
                + "new ids",
        };
        uidl.AcceptOnlyFromAmong(XUidl);
        var sieve = SieveOption("none");
        var command = new Command("mbox", "Imports an mbox file") { path, format, uidl, sieve };
        var common = new ImportOptions(command, canMirror: false);
        command.SetExamples("import mbox /var/mail/ann --mailbox ann@example.test");
        command.SetAction((arguments, cancellationToken) =>
        {
            var file = arguments.GetRequiredValue(path);
            var quoting = arguments.GetValue(format) == "o" ? MboxQuoting.O : MboxQuoting.Rd;
            var takesIds = arguments.GetValue(uidl) is not null;
            return RunAsync(
                common, arguments, terminal, file, () => Inbox(new MboxSource(file, quoting, takesIds)),
                () => Scripts(arguments.GetValue(sieve)), false, cancellationToken);
        });
        return command;
    }

    private static Option<string?> SieveOption(string preset) => new("--sieve")
    {
        Description = "The user's Sieve scripts: a home directory, a directory of scripts, one script, or none. "
            + $"Default: {preset}",
    };

    private static SourceScripts? Scripts(string? path) =>
        path is null or "none" ? null : new(ScriptFiles.At(path), Directory.Exists(path));

    /// <summary>Scripts that cannot be listed do not keep the mail from being imported.</summary>
    private static SourceScripts? Find(Func<SourceScripts?> scripts, ImportReport report)
    {
        try
        {
            return scripts();
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            report.Scripts.Add(new("*", ImportedScript.Failed, Reason: fault.Message));
            return null;
        }
    }

    private static SourceFolder[] Inbox(IMessageSource messages) =>
        [new SourceFolder(FolderName.Inbox, null, true, messages)];

    private static async Task RunAsync(
        ImportOptions options, ParseResult arguments, Terminal terminal, string path,
        Func<IReadOnlyList<SourceFolder>> open, Func<SourceScripts?> findScripts, bool isInboxOnly,
        CancellationToken cancellationToken)
    {
        using var client = options.Target.Connect(arguments);
        var screen = new ImportScreen(terminal, options.IsJson(arguments))
        {
            Mirroring = options.MirroringOf(arguments),
        };
        var report = await ReportAsync(
            client, options.MailboxOf(arguments)!, path, options.IsDryRun(arguments), cancellationToken);
        report.Sharing = options.SharingOf(arguments);
        try
        {
            var (folders, scripts) = (open(), Find(findScripts, report));
            if (isInboxOnly)
            {
                (report.OtherFolders, report.IsInboxOnly) = (folders[0].Messages.OtherFolders, true);
            }

            await screen.RunAsync(client, report, folders, cancellationToken);
            if (scripts is not null)
            {
                await new ScriptPass(client, report, cancellationToken).RunAsync(scripts);
            }
        }
        catch (SourceFault fault)
        {
            throw new CommandException(ExitCode.NoInput, $"{path}: {fault.Message}");
        }

        screen.Show(report);
        ImportScreen.Refuse(report.SkippedCount);
    }

    /// <summary>Keeps public folders out of a person's mailbox.</summary>
    /// <exception cref="CommandException">The mailbox is not a shared one.</exception>
    public static Task RequireSharedAsync(AdminClient client, string mailbox, CancellationToken cancellationToken) =>
        client.GetAsync(
            $"shared-mailboxes/{AdminClient.Escape(mailbox)}", SharedMailboxJson.Default.SharedMailboxView,
            cancellationToken);

    /// <exception cref="CommandException">The mailbox does not exist.</exception>
    public static async Task<ImportReport> ReportAsync(
        AdminClient client, string mailbox, string source, bool isDryRun, CancellationToken cancellationToken)
    {
        var found = await client.GetAsync(
            $"mailboxes/{AdminClient.Escape(mailbox)}", MailboxJson.Default.MailboxView, cancellationToken);
        return new ImportReport(found.Address, source, isDryRun);
    }
}
