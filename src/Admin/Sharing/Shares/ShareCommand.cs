using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Sharing.Shares;

/// <summary>The "share" commands.</summary>
internal static class ShareCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "share", "Shares a user's folders, calendars and address books", Add, List, Remove);

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var level = new Option<string?>("--level")
        {
            Description = "Grants read (the default) or write; for a calendar also busy, which shows only the times",
        };
        var rights = new Option<string?>("--rights")
        {
            Description = "Grants these rights of RFC 4314 on a folder, instead of a level",
        };
        var command = new Command("add", "Shares a folder, calendar or address book, or changes a share's rights");
        var selector = new Selector(command);
        command.Add(level);
        command.Add(rights);
        command.SetExamples(
            "share add ann@example.test bob@example.test --folder Projects --subfolders --level write",
            "share add ann@example.test '$sales' --folder INBOX --rights lrs",
            "share add ann@example.test anyone --calendar default --level busy");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (path, share) = selector.Read(arguments);
            await client.SendAsync(
                HttpMethod.Post, path,
                share with { Level = arguments.GetValue(level), Rights = arguments.GetValue(rights) },
                ShareJson.Default.NewShare, cancellationToken);
            terminal.Line($"{share.Name} is shared with {share.Grantee}.");
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var received = new Option<bool>("--received") { Description = "Lists what others share with the user instead" };
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists what a user shares") { address, received, json };
        command.SetExamples("share list ann@example.test", "share list bob@example.test --received");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var user = $"users/{AdminClient.Escape(arguments.GetRequiredValue(address))}";
            if (arguments.GetValue(received))
            {
                var all = await client.ListAsync(
                    $"{user}/received-shares", ShareJson.Default.PageReceivedShareView, cancellationToken);
                json.PrintListOr(arguments, all, ShareJson.Default.ReceivedShareView, () => terminal.Table(
                    ["Owner", "Kind", "Name", "Access", "Login"], [.. all.Select(Cells)],
                    "Nothing is shared with the user."));
                return;
            }

            var rows = await client.ListAsync($"{user}/shares", ShareJson.Default.PageShareView, cancellationToken);
            json.PrintListOr(arguments, rows, ShareJson.Default.ShareView, () => terminal.Table(
                ["Kind", "Name", "Shared with", "Access"],
                [.. rows.Select(static row => new[] { row.Kind, row.Name, row.Grantee, row.Level ?? row.Rights })],
                "The user shares nothing."));
        });
    }

    private static string[] Cells(ReceivedShareView row) =>
    [
        row.Owner, row.Kind, row.Name.Length > 0 ? row.Name : "-",
        string.Join(
            ", ",
            ((string[])[row.Level ?? row.Rights, row.MaySend ? "send" : "", row.IsAvailable ? "" : "unavailable"])
                .Where(static word => word.Length > 0)),
        row.Login ?? "-",
    ];

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var command = new Command("remove", "Ends a share, also for clients that are connected");
        var selector = new Selector(command);
        command.SetExamples("share remove ann@example.test bob@example.test --folder Projects --subfolders");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (path, share) = selector.Read(arguments);
            await client.DeleteAsync(
                new UrlQuery(path).Add("kind", share.Kind).Add("name", share.Name).Add("grantee", share.Grantee)
                    .Add("subfolders", share.Subfolders ? "true" : null).ToString(),
                cancellationToken);
            terminal.Line($"{share.Name} is no longer shared with {share.Grantee}.");
        });
    }

    /// <summary>The arguments and options that name one share.</summary>
    private sealed class Selector
    {
        private readonly Argument<string> _owner = new("owner") { Description = "The address of the user who shares" };

        private readonly Argument<string> _grantee = new("grantee") { Description = ShareText.GranteeForms };

        private readonly Option<string?>[] _parts =
        [
            new($"--{ShareText.Folder}") { Description = "Selects a folder by its full name, such as Projects/2026" },
            new($"--{ShareText.Calendar}") { Description = "Selects a calendar by its name or display name" },
            new($"--{ShareText.Contacts}") { Description = "Selects an address book by its name or display name" },
        ];

        private readonly Option<bool> _subfolders = new("--subfolders")
        {
            Description = "Includes the folders below the selected one",
        };

        public Selector(Command command)
        {
            command.Add(_owner);
            command.Add(_grantee);
            Array.ForEach(_parts, command.Add);
            command.Add(_subfolders);
            command.Validators.Add(result =>
            {
                if (_parts.Count(part => result.GetResult(part) is not null) != 1)
                {
                    result.AddError("Give exactly one of --folder, --calendar and --contacts.");
                }
            });
        }

        public (string Path, NewShare Share) Read(ParseResult arguments)
        {
            var part = _parts.First(each => arguments.GetValue(each) is not null);
            return (
                $"users/{AdminClient.Escape(arguments.GetRequiredValue(_owner))}/shares",
                new(
                    part.Name[2..], arguments.GetValue(part)!, arguments.GetRequiredValue(_grantee),
                    Subfolders: arguments.GetValue(_subfolders)));
        }
    }
}
