using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using Spectre.Console;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>The "directory" commands.</summary>
internal static class DirectoryCommand
{
    /// <summary>Longer than the node's own limit for reading a directory.</summary>
    private static readonly TimeSpan SyncTimeout = TimeSpan.FromHours(1);

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "directory", "Copies a tenant's users from LDAP or Active Directory, and checks their passwords there",
        DirectorySetCommand.Create, Test, Sync, Show, Remove);

    public static Option<string> Tenant() => new("--tenant") { Description = "The tenant's name", Required = true };

    public static string PathOf(string tenant) => $"tenants/{AdminClient.Escape(tenant)}/directory";

    public static void Show(Terminal terminal, DirectoryView view) => terminal.Table(
        ["Directory", view.Tenant],
        [
            .. DirectoryText.Settings(view.Settings).Select(static row => (string[])[row.Name, row.Value]),
            ["Users", view.Users.ToString(CultureInfo.InvariantCulture)],
            ["Last good sync", view.LastSuccess is { } last ? TimeText.Write(last) : "never"],
            ["Next sync", view.IsSyncing ? "running" : view.NextSync is { } next ? TimeText.Write(next) : "none"],
        ],
        "");

    private static Option<bool> Json() => new("--json") { Description = "Prints the result as a JSON object" };

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var (tenant, json) = (Tenant(), Json());
        var command = new Command("show", "Shows a tenant's directory settings and the last sync") { tenant, json };
        command.SetExamples("directory show --tenant Smith");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = await client.GetAsync(
                PathOf(arguments.GetRequiredValue(tenant)), DirectoryJson.Default.DirectoryView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(view, DirectoryJson.Default.DirectoryView);
                return;
            }

            Show(terminal, view);
            if (view.LastSync is { } report)
            {
                terminal.Line($"Last sync, {TimeText.Write(report.Started)} UTC:");
                Print(terminal, report);
                terminal.Line(DirectoryText.Summary(report)
                    + (report.Result == SyncReport.Stopped ? " Confirm it with \"directory sync\"." : ""));
            }
        });
    }

    private static Command Test(Terminal terminal, AdminTarget target)
    {
        var (tenant, json) = (Tenant(), Json());
        var user = new Option<string?>("--user")
        {
            Description = "Also checks this user's password, which is read from the terminal or standard input",
        };
        var command = new Command("test", "Tests each server, and tries a sync without changing anything")
        {
            tenant, user, json,
        };
        command.SetExamples("directory test --tenant Smith", "directory test --tenant Smith --user ann@smith.example");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            var test = arguments.GetValue(user) is { } address
                ? new DirectoryTest(address, terminal.Secret("Password:") ?? PasswordSource.FromStandardInput(terminal))
                : new DirectoryTest();
            using var client = target.Connect(arguments);
            var result = await client.PostAsync(
                PathOf(arguments.GetRequiredValue(tenant)) + "/test",
                JsonContent.Create(test, DirectoryJson.Default.DirectoryTest), SyncTimeout,
                DirectoryJson.Default.DirectoryTestResult, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(result, DirectoryJson.Default.DirectoryTestResult);
            }
            else
            {
                var rows = result.Checks.Select(
                    static one => (string[])[one.Ok ? "ok" : "error", one.Subject, one.Message]);
                terminal.Table(["Result", "Checked", "Detail"], [.. rows], "");
            }

            return result.Ok ? ExitCode.Done : ExitCode.Refused;
        });
        return command;
    }

    private static Command Sync(Terminal terminal, AdminTarget target)
    {
        var (tenant, json) = (Tenant(), Json());
        var dryRun = new Option<bool>("--dry-run") { Description = "Lists the changes without making them" };
        var yes = new Option<bool>("--yes", "-y") { Description = "Proceeds even if many users would be suspended" };
        var relink = new Option<bool>("--relink")
        {
            Description = "Gives a new entry the mailbox of a vanished entry that had the same address",
        };
        var divert = new Option<bool>("--divert")
        {
            Description = "Forwards the mail of existing mailboxes whose entries have a targetAddress",
        };
        var command = new Command("sync", "Copies users, their further addresses and groups from the directory now")
        {
            tenant, dryRun, yes, relink, divert, json,
        };
        command.SetExamples("directory sync --tenant Smith --dry-run", "directory sync --tenant Smith");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = PathOf(arguments.GetRequiredValue(tenant)) + "/sync";
            var request = new SyncRequest(
                arguments.GetValue(dryRun), arguments.GetValue(yes) ? int.MaxValue : 0, arguments.GetValue(relink),
                arguments.GetValue(divert));
            if (!arguments.GetValue(json))
            {
                await SyncAsync(terminal, client, path, request, cancellationToken);
                return ExitCode.Done;
            }

            var report = await PostAsync(client, path, request, cancellationToken);
            terminal.Json(report, DirectoryJson.Default.SyncReport);
            return IsSuccess(report) ? ExitCode.Done : ExitCode.Refused;
        });
    }

    private static async Task SyncAsync(
        Terminal terminal, AdminClient client, string path, SyncRequest request, CancellationToken cancellationToken)
    {
        while (true)
        {
            var running = PostAsync(client, path, request, cancellationToken);
            var report = terminal.IsInteractive
                ? await terminal.Ansi.Status().StartAsync("Syncing", _ => running) : await running;
            Print(terminal, report);
            if (IsSuccess(report))
            {
                terminal.Line(DirectoryText.Summary(report));
                return;
            }

            var isStopped = report.Result == SyncReport.Stopped;
            if (!isStopped || !terminal.IsInteractive || !terminal.Confirm($"{report.Problem} Proceed?"))
            {
                throw new CommandException(ExitCode.Refused, DirectoryText.Summary(report)
                    + (isStopped ? " Check the search base and the filters. If it is right, repeat with --yes." : ""));
            }

            request = request with { Confirm = report.Counts.Losses };
        }
    }

    private static bool IsSuccess(SyncReport report) =>
        report.Result == SyncReport.Done || report is { Result: SyncReport.Stopped, DryRun: true };

    private static Task<SyncReport> PostAsync(
        AdminClient client, string path, SyncRequest request, CancellationToken cancellationToken) => client.PostAsync(
            path, JsonContent.Create(request, DirectoryJson.Default.SyncRequest), SyncTimeout,
            DirectoryJson.Default.SyncReport, cancellationToken);

    private static void Print(Terminal terminal, SyncReport report)
    {
        if (report.Changes.Count > 0)
        {
            terminal.Table(
                ["Change", "Address", "Detail"],
                [.. report.Changes.Select(static change => (string[])[change.Action, change.Address, change.Detail])],
                "");
        }

        if (report.Counts.Total > report.Changes.Count)
        {
            terminal.Line($"{report.Counts.Total - report.Changes.Count} more changes are not listed.");
        }

        foreach (var warning in report.Warnings)
        {
            terminal.Line($"Warning: {warning}");
        }
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var (tenant, confirmation) = (Tenant(), new Confirmation());
        var command = new Command("remove", "Disconnects a tenant from its directory; users and their mail stay")
        {
            tenant,
        };
        confirmation.AddTo(command);
        command.SetExamples("directory remove --tenant Smith");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue(tenant);
            confirmation.Require(
                arguments, terminal, $"The directory users of {name} will have no password. Remove the directory?");
            using var client = target.Connect(arguments);
            await client.DeleteAsync(PathOf(name), cancellationToken);
            terminal.Line($"The directory of {name} was removed. Give its users passwords with \"user passwd\".");
        });
        return command;
    }
}
