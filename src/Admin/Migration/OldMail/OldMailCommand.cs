using System.CommandLine;
using System.Text.Json;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Shared.Mailboxes;
using static System.FormattableString;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>The "old-mail" commands. The one that reads a list is in the project Import.</summary>
internal static class OldMailCommand
{
    public const string Name = "old-mail";

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        Name, "Lets the cluster import users' mail from their old provider", Test, Start, Show, List, Stop);

    private static Command Test(Terminal terminal, AdminTarget target)
    {
        var command = new Command("test", "Tests the login on the old server, and lists its folders");
        var account = new AccountOptions(command, terminal);
        var json = JsonOption.ForObject(terminal);
        command.Add(json);
        command.SetExamples("old-mail test ann@example.test --from ann@old.example");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var login = await account.ReadAsync(client, arguments, cancel);
            var preview = await client.PostAsync(
                $"{account.PathOf(arguments)}/test", login, OldMailJson.Default.OldMailLogin,
                OldMailJson.Default.OldMailPreview, cancel);
            json.PrintOr(arguments, preview, OldMailJson.Default.OldMailPreview, () => Print(terminal, preview));
            if (preview.Problem is not null)
            {
                throw new CommandException(ExitCode.Refused, $"{login}: {preview.Advice}");
            }
        });
    }

    private static Command Start(Terminal terminal, AdminTarget target)
    {
        var command = new Command("start", "Starts to import a user's mail, and returns at once");
        var account = new AccountOptions(command, terminal);
        command.SetExamples(
            "old-mail start ann@example.test --from ann@old.example",
            "old-mail start ann@example.test --server imap.old.example --login ann");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var login = await account.ReadAsync(client, arguments, cancel);
            var view = await client.PostAsync(
                account.PathOf(arguments), login, OldMailJson.Default.OldMailLogin, OldMailJson.Default.OldMailView,
                cancel);
            terminal.Line($"The import from {login} has started. Follow it with \"old-mail show {view.Address}\".");
        });
    }

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var json = JsonOption.ForObject(terminal);
        var command = new Command("show", "Shows the progress of a user's import, and what it has skipped")
        {
            address, json,
        };
        command.SetExamples("old-mail show ann@example.test");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var path = PathOf(arguments.GetRequiredValue(address));
            var view = await client.GetAsync(path, OldMailJson.Default.OldMailView, cancel);
            json.PrintOr(arguments, view, OldMailJson.Default.OldMailView, () => Print(terminal, view));
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var tenant = new Argument<string>("tenant") { Description = "The tenant's name" };
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the imports of a tenant's users") { tenant, json };
        command.SetExamples("old-mail list acme");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var path = $"tenants/{AdminClient.Escape(arguments.GetRequiredValue(tenant))}/old-mail";
            var views = await client.ListAsync(path, OldMailJson.Default.PageOldMailView, cancel);
            json.PrintListOr(arguments, views, OldMailJson.Default.OldMailView, () => terminal.Table(
                ["User", "Server", "State", "Copied", "Messages", "Skipped", "Problem"], views.ConvertAll(RowOf),
                "The tenant has no imports.", "Server", "Problem"));
        });
    }

    private static Command Stop(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var command = new Command("stop", "Stops a user's import and deletes its password") { address };
        command.SetExamples("old-mail stop ann@example.test");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var path = $"{PathOf(arguments.GetRequiredValue(address))}/stop";
            var view = await client.PostAsync(path, OldMailJson.Default.OldMailView, cancel);
            terminal.Line($"The import of {view.Address} has ended. The copied mail stays.");
        });
    }

    private static string PathOf(string address) => $"users/{AdminClient.Escape(address)}/old-mail";

    private static string NameOf(Enum value) => JsonNamingPolicy.CamelCase.ConvertName(value.ToString());

    private static string[] RowOf(OldMailView view) =>
    [
        view.Address, view.Server, NameOf(view.State), Invariant($"{view.Copied}"), Invariant($"{view.Messages}"),
        Invariant($"{view.SkippedCount}"), view.Advice ?? "",
    ];

    private static void Print(Terminal terminal, OldMailPreview preview)
    {
        if (preview.Problem is not null)
        {
            return;
        }

        string[][] rows =
        [
            .. from folder in preview.Folders
               let size = folder.Octets is { } octets ? StorageText.Size(octets) : "unknown"
               select new[] { folder.Name, Invariant($"{folder.Messages}"), size },
        ];
        terminal.Table(["Folder", "Messages", "Size"], rows, "The account has no folders.");
        terminal.Line(Invariant($"The account has {preview.Messages} messages, {StorageText.Size(preview.Octets)}."));
        if (!preview.Fits)
        {
            terminal.Line("That exceeds the user's free storage, so the import would pause. Raise the quota first.");
        }
    }

    private static void Print(Terminal terminal, OldMailView view)
    {
        terminal.Line($"From: {view.User} at {view.Server}");
        terminal.Line($"State: {NameOf(view.State)}. {view.Advice}".TrimEnd());
        terminal.Line(
            Invariant($"Copied: {view.Copied} of {view.Messages} messages, {StorageText.Size(view.CopiedOctets)}"));
        terminal.Line($"{(view.IsActive ? "Ends by" : "Ended")}: {TimeText.Write(view.Ends)}");
        terminal.Line(Invariant($"Skipped: {view.SkippedCount}"));
        string[][] rows =
        [
            .. from skip in view.Skipped
               select new[] { skip.Folder, skip.Date is { } date ? TimeText.Write(date) : "", NameOf(skip.Reason) },
        ];
        if (rows.Length > 0)
        {
            terminal.Table(["Folder", "Message of", "Reason"], rows, "");
        }
    }

    /// <summary>Names the old account. The password comes from a prompt or from standard input.</summary>
    private sealed class AccountOptions
    {
        private readonly Terminal _terminal;
        private readonly Argument<string> _address = CommandArguments.User();

        private readonly Option<string?> _from = new("--from")
        {
            Description = "The address at the old provider. Default: the user's address",
        };

        private readonly Option<string?> _server = new("--server")
        {
            Description = "The old IMAP server, as HOST or HOST:PORT. Default: found by autoconfig and SRV records",
        };

        private readonly Option<string?> _login = new("--login")
        {
            Description = "The login name on the old server. Default: the old address",
        };

        public AccountOptions(Command command, Terminal terminal)
        {
            _terminal = terminal;
            command.Description += "; asks for the password, or reads it from standard input";
            command.Add(_address);
            command.Add(_from);
            command.Add(_server);
            command.Add(_login);
        }

        public string PathOf(ParseResult arguments) => OldMailCommand.PathOf(arguments.GetRequiredValue(_address));

        public async Task<OldMailLogin> ReadAsync(AdminClient client, ParseResult arguments, CancellationToken cancel)
        {
            var user = arguments.GetValue(_from) ?? arguments.GetRequiredValue(_address);
            var server = arguments.GetValue(_server);
            if (server is null)
            {
                var found = await client.PostAsync(
                    $"{PathOf(arguments)}/server", new OldServerQuery(user), OldMailJson.Default.OldServerQuery,
                    OldMailJson.Default.OldServerView, cancel);
                if (found.FindObstacle() is { } obstacle)
                {
                    throw new CommandException(ExitCode.Refused, obstacle.Detail);
                }

                server = found.Server!;
                user = found.User;
            }

            user = arguments.GetValue(_login) ?? user;
            var password = _terminal.Secret("Password on the old server:")
                ?? PasswordSource.FromStandardInput(_terminal);
            return new OldMailLogin(server, user, password);
        }
    }
}
