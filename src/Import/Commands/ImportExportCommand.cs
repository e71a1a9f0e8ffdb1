using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Import.Users;

namespace MailCluster.Import.Commands;

/// <summary>The "import export" command, which reads a whole directory that "mailcluster export" has written.</summary>
internal static class ImportExportCommand
{
    public static Command Make(Terminal terminal)
    {
        var (path, target) = (new Argument<string>("directory") { Description = "The export" }, new AdminTarget());
        var tenant = new Option<string?>("--tenant")
        {
            Description = "The tenant that owns the imported domains. Default: the tenant that was exported",
        };
        var trust = new Option<bool>("--trust")
        {
            Description = "Also imports limits, pools, relay hosts, the directory and administrators (host only)",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Shows what would be imported; changes nothing" };
        var moving = new Option<bool>("--moving")
        {
            Description = "Marks the users as moving, and leaves the content of their mailboxes to 'move run'",
        };
        var rights = new Option<bool>("--with-rights")
        {
            Description = "Also imports rights, aliases and settings that may have been withdrawn since the export",
        };
        var secrets = new PassphraseOptions();
        var command = new Command(
            "export", "Imports the users, mail and settings that 'mailcluster export' wrote; keeps what exists")
        {
            path, tenant, trust, dryRun, moving, rights,
        };
        secrets.AddTo(command);
        target.AddTo(command);
        command.SetExamples(
            "import export /backup/example --dry-run", "import export /backup/example --trust --with-secrets");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var root = arguments.GetRequiredValue(path);
            if (secrets.AreGiven(arguments) && !arguments.GetValue(trust))
            {
                throw new CommandException(ExitCode.Usage, "Secrets give access to the tenant, so they need --trust.");
            }

            try
            {
                var import = new ExportImport(
                    client, terminal, root, arguments.GetValue(tenant), arguments.GetValue(trust),
                    arguments.GetValue(dryRun), cancellationToken)
                {
                    StartsMove = arguments.GetValue(moving), WithRights = arguments.GetValue(rights),
                };
                await import.RunAsync(
                    secrets.Read(arguments, terminal, isNew: false), target.ScramIterations(arguments));
            }
            catch (Exception fault) when (fault is SourceFault or IOException or UnauthorizedAccessException)
            {
                throw new CommandException(ExitCode.NoInput, SourceFiles.Visible($"{root}: {fault.Message}"));
            }
        });
    }
}
