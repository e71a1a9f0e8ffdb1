using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Import.Users;
using static System.FormattableString;

namespace MailCluster.Import.Commands;

/// <summary>The command "old-mail start-list".</summary>
internal static class OldMailListCommand
{
    /// <summary>The node searches for servers, and commits each row by itself.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);

    public static Command Make(Terminal terminal, AdminTarget target)
    {
        var path = new Argument<string>("file")
        {
            Description = "A CSV file with the columns address and password, and optionally old address, login and "
                + "server",
        };
        var server = new Option<string?>("--server")
        {
            Description = "The IMAP server of the rows that name none. Default: found by autoconfig and SRV records",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Checks the list but starts nothing" };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("start-list", "Starts the imports of all users in a list; skips running ones")
        {
            path, server, dryRun, json,
        };
        command.SetExamples("old-mail start-list accounts.csv --server imap.old.example --dry-run");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var name = arguments.GetRequiredValue(path);
            var file = new OldAccountFile(ImportUsersCommand.Read(name), arguments.GetValue(server));
            ImportUsersCommand.Refuse(new SourceFiles(name, null), file.Faults, "Nothing was started.");
            if (file.Unused.Count > 0)
            {
                var unused = SourceFiles.Visible(string.Join(", ", file.Unused));
                await terminal.Error.WriteLineAsync($"Warning: These columns are ignored: {unused}", cancel);
            }

            var list = new OldAccountList(file.Accounts, arguments.GetValue(dryRun));
            using var content = JsonContent.Create(list, OldMailJson.Default.OldAccountList);
            var results = await client.PostAsync(
                "old-mail", content, Timeout, OldMailJson.Default.OldAccountResults, cancel);
            json.PrintOr(arguments, results, OldMailJson.Default.OldAccountResults, () => Print(terminal, results));
            if (results.Items.Count(static row => row.Reason is not null) is > 0 and var refused)
            {
                throw new CommandException(
                    ExitCode.Refused, Invariant($"{refused} of {results.Items.Count} rows were refused."));
            }
        });
    }

    private static void Print(Terminal terminal, OldAccountResults results)
    {
        string[][] rows =
        [
            .. from row in results.Items
               select new[] { row.Address, row.Server ?? "", row.User, row.State, row.Reason ?? "" },
        ];
        terminal.Table(["User", "Server", "Login", "State", "Reason"], rows, "", "Login", "Server");
    }
}
