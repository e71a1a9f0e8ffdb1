using System.CommandLine;
using MailCluster.Actors;
using MailCluster.Admin.Accounts.Languages;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Http;
using MailCluster.Admin.Maintenance.Upgrades;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Frontend.Commands.Doctor;
using MailCluster.Frontend.Commands.Init;
using MailCluster.Frontend.Commands.MasterKeys;
using MailCluster.Frontend.Commands.Sendmail;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Upgrades;
using MailCluster.Import.Commands;

namespace MailCluster.Frontend.Commands;

/// <summary>Defines the program's commands, and turns their failures into messages and exit codes.</summary>
internal static class CommandLine
{
    /// <summary>Turns off response files, so that an argument such as a password can begin with "@".</summary>
    private static readonly ParserConfiguration Parsing = new() { ResponseFileTokenReplacer = null };

    public static async Task<int> RunAsync(string[] arguments, Terminal terminal)
    {
        if (arguments is [SendmailCommand.Name, .. var words] and not [_, "--help" or "-h"])
        {
            return await SendmailCommand.RunAsync(words, terminal, TimeProvider.System);
        }

        var unreadable = Array.FindIndex(arguments, Terminal.IsMisread);
        if (unreadable >= 0)
        {
            await terminal.Error.WriteLineAsync(
                $"Argument {unreadable + 1} is not UTF-8. Set the terminal to UTF-8 (LANG=C.UTF-8) and type it again.");
            return ExitCode.Usage;
        }

        var parsed = Make(terminal).Parse(arguments, Parsing);
        if (parsed.Errors.Count > 0)
        {
            foreach (var error in parsed.Errors)
            {
                await terminal.Error.WriteLineAsync(RequestFaults.DescribeArgument(error.Message));
            }

            await terminal.Error.WriteLineAsync("Try --help.");
            return ExitCode.Usage;
        }

        try
        {
            // The node handles signals itself, because draining takes longer than the parser's timeout.
            return await parsed.InvokeAsync(new InvocationConfiguration
            {
                EnableDefaultExceptionHandler = false,
                ProcessTerminationTimeout = null,
                Output = terminal.Output,
                Error = terminal.Error,
            });
        }
        catch (CommandException failure)
        {
            await terminal.Error.WriteLineAsync(failure.Message);
            return failure.Code;
        }
        catch (ConfigurationFaultException faults)
        {
            await terminal.Error.WriteLineAsync("The configuration cannot be used:");
            foreach (var fault in faults.Faults)
            {
                await terminal.Error.WriteLineAsync($"  {fault}");
            }

            return ExitCode.Configuration;
        }
        catch (Exception defect)
        {
            // Exit with a code instead of crashing: the command has already cleaned up after itself.
            await terminal.Error.WriteLineAsync($"Internal error. Please report this bug: {defect}");
            return ExitCode.Defect;
        }
    }

    internal static RootCommand Make(Terminal terminal)
    {
        var version = new Command("version", "Shows the version");
        version.SetExamples("version");
        version.SetAction(_ => terminal.Line(ProgramVersion.Text));
        var admin = new AdminCommands(terminal);
        admin.AddToGroup(MoveCommand.Name, MoveRunCommand.Make);
        admin.AddToGroup(MoveCommand.Name, MoveSwitchCommand.Make);
        admin.AddToGroup(MoveCommand.Name, MoveVerifyCommand.Make);
        admin.AddToGroup(OldMailCommand.Name, OldMailListCommand.Make);
        admin.AddToGroup(
            UpgradeCommand.Name,
            (_, _) => UpgradeCheckCommand.Make(terminal, TimeProvider.System, ReleasedSettings.LoadPrevious));
        RootCommand? root = null;
        var docs = DocsCommand.Make(terminal, () => root!);
        docs.Hidden = true;
        root = new AdminRootCommand(
            "MailCluster: mail, filters and calendars for many tenants, on one node or a cluster", LoadSettings)
        {
            InitCommand.Make(terminal, TimeProvider.System),
            ServeCommand.Make(terminal),
            DoctorCommand.Make(terminal, TimeProvider.System),
            admin,
            ImportCommand.Make(terminal),
            SendmailCommand.Make(),
            BackupCommand.MakeBackup(terminal),
            BackupCommand.MakeRestore(terminal),
            StoreCommand.Make(terminal),
            MasterKeyCommand.Make(terminal, TimeProvider.System),
            CheckConfigCommand.Make(terminal),
            ConformanceCommand.Make(terminal, TimeProvider.System),
            LoadCommand.Make(terminal, TimeProvider.System),
            LoadMergeCommand.Make(terminal, TimeProvider.System),
            LoadCompareCommand.Make(terminal, TimeProvider.System),
            version,
            LanguageCommands.Make(terminal),
            LicensesCommand.Make(terminal),
            CompletionCommand.Make(terminal),
            docs,
        };
        HelpWithExamples.AddTo(root);
        return root;
    }

    private static NodeSettings LoadSettings(string? configurationFile)
    {
        var options = ConfigurationLoader.Load(configurationFile).Options;
        return new(options.Http.Endpoints[0], options.Http.AdminTokenFile, options.Accounts.ScramIterations);
    }
}
