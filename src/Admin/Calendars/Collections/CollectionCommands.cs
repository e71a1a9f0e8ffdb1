using System.CommandLine;
using System.Globalization;
using MailCluster.Actors.Collections;
using MailCluster.Admin.Commands;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Admin.Calendars.Collections;

/// <summary>The "calendar" and "contacts" commands, and their subcommands of "export".</summary>
internal sealed class CollectionCommands(CollectionKind kind)
{
    private string Example => kind == CollectionKind.Calendar ? "Work" : "Customers";

    public static void AddTo(AdminCommands commands)
    {
        var (calendars, contacts) = (
            new CollectionCommands(CollectionKind.Calendar), new CollectionCommands(CollectionKind.AddressBook));
        commands.AddGroup(
            "calendar", "Manages and publishes a user's calendars", calendars.List, calendars.Add, calendars.Remove,
            calendars.Invitations, calendars.Publish, calendars.Unpublish);
        commands.AddGroup("contacts", "Manages a user's address books", contacts.List, contacts.Add, contacts.Remove);
        commands.AddToGroup("export", calendars.Export, contacts.Export);
    }

    public static string PathOf(string address) => $"users/{AdminClient.Escape(address)}/collections";

    private static Option<bool> Json() => new("--json") { Description = "Prints the result as JSON" };

    private Argument<string> Name() =>
        new("name") { Description = $"The {kind.Noun()}'s name or display name, from '{kind.Word()} list'" };

    private string PathOf(string address, string name) =>
        $"{PathOf(address)}/{kind.Segment()}/{AdminClient.Escape(name)}";

    private Command List(Terminal terminal, AdminTarget target)
    {
        var (address, json) = (CommandArguments.User(), Json());
        var command = new Command("list", $"Lists a user's {kind.Noun()}s with their URLs") { address, json };
        command.SetExamples($"{kind.Word()} list ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var rows = (await client.ListAsync(
                    PathOf(arguments.GetRequiredValue(address)), CollectionJson.Default.PageCollectionView,
                    cancellationToken))
                .FindAll(row => row.Kind == kind.Segment());
            if (arguments.GetValue(json))
            {
                terminal.JsonList(rows, CollectionJson.Default.CollectionView);
                return;
            }

            string[] columns = ["Name", "Display name", "Items", "Size", "URL", "Published", "Invitations"];
            var count = kind == CollectionKind.Calendar ? columns.Length : columns.Length - 2;
            terminal.Table(columns[..count], [.. rows.Select(row => Cells(row)[..count])], "", "Size", "URL");
        });

        static string[] Cells(CollectionView row) =>
        [
            row.Name, row.DisplayName, row.Items.ToString(CultureInfo.InvariantCulture), StorageText.Size(row.Octets),
            row.Url ?? "", string.Join(", ", row.Published.Select(static each => each.View)),
            row.TakesInvitations ? "yes" : "",
        ];
    }

    private Command Add(Terminal terminal, AdminTarget target)
    {
        var (address, name) =
            (CommandArguments.User(), new Argument<string>("name") { Description = "The name that clients show" });
        var command = new Command("add", $"Creates a further {kind.Noun()}") { address, name };
        command.SetExamples($"{kind.Word()} add ann@example.test {Example}");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var added = await client.PostAsync(
                $"{PathOf(arguments.GetRequiredValue(address))}/{kind.Segment()}",
                new NewCollection(arguments.GetRequiredValue(name)), CollectionJson.Default.NewCollection,
                CollectionJson.Default.CollectionView, cancellationToken);
            terminal.Line(
                $"The {kind.Noun()} {added.DisplayName} was created{(added.Url is { } url ? $": {url}" : ".")}");
        });
    }

    private Command Remove(Terminal terminal, AdminTarget target)
    {
        var (address, name, confirmation) = (CommandArguments.User(), Name(), new Confirmation());
        var command = new Command("remove", $"Deletes one {kind.Noun()} with all its items") { address, name };
        confirmation.AddTo(command);
        command.SetExamples($"{kind.Word()} remove ann@example.test {Example}");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var named = arguments.GetRequiredValue(name);
            confirmation.Require(arguments, terminal, $"Delete the {kind.Noun()} {named} with all its items?");
            await client.DeleteAsync(PathOf(arguments.GetRequiredValue(address), named), cancellationToken);
            terminal.Line($"The {kind.Noun()} {named} was deleted.");
        });
    }

    private Command Invitations(Terminal terminal, AdminTarget target)
    {
        var (address, name) = (CommandArguments.User(), Name());
        var command = new Command("invitations", "Chooses the calendar that takes new invitations") { address, name };
        command.SetExamples("calendar invitations ann@example.test Work");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var named = arguments.GetRequiredValue(name);
            await client.PutAsync(
                $"{PathOf(arguments.GetRequiredValue(address), named)}/invitations", cancellationToken);
            terminal.Line($"New invitations go into the calendar {named}.");
        });
    }

    private Command Publish(Terminal terminal, AdminTarget target)
    {
        var (address, name) = (CommandArguments.User(), OptionalName());
        var busy = new Option<bool>("--busy") { Description = "Shows only the busy times, without any details" };
        var command = new Command("publish", "Prints a secret URL at which anybody can subscribe to a calendar")
        {
            address, name, busy,
        };
        command.SetExamples("calendar publish ann@example.test", "calendar publish ann@example.test Work --busy");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = arguments.GetValue(busy) ? PublicationView.Busy : PublicationView.Full;
            var published = await client.PutAsync(
                $"{PathOf(arguments.GetRequiredValue(address), arguments.GetRequiredValue(name))}/published/{view}",
                CollectionJson.Default.PublicationView, cancellationToken);
            terminal.Line(published.Url!);
        });
    }

    private Command Unpublish(Terminal terminal, AdminTarget target)
    {
        var (address, name) = (CommandArguments.User(), OptionalName());
        var only = new Option<string?>("--only") { Description = "Revokes only this URL. Default: both" };
        only.AcceptOnlyFromAmong(PublicationView.Full, PublicationView.Busy);
        var command = new Command("unpublish", "Revokes the secret URLs of a calendar") { address, name, only };
        command.SetExamples(
            "calendar unpublish ann@example.test", "calendar unpublish ann@example.test Work --only full");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = PathOf(arguments.GetRequiredValue(address), arguments.GetRequiredValue(name));
            string[] views = arguments.GetValue(only) is { } one ? [one] : [PublicationView.Full, PublicationView.Busy];
            var missing = 0;
            foreach (var view in views)
            {
                try
                {
                    await client.DeleteAsync($"{path}/published/{view}", cancellationToken);
                    terminal.Line($"The URL for \"{view}\" was revoked.");
                }
                catch (CommandException failure) when (failure.IsNotFound && ++missing < views.Length)
                {
                    // The other view may be published.
                }
            }
        });
    }

    private Command Export(Terminal terminal, AdminTarget target)
    {
        var extension = kind == CollectionKind.Calendar ? "ics" : "vcf";
        var address = CommandArguments.User();
        var file = new Argument<string>("file") { Description = "A new file on this machine" };
        var name = new Option<string>("--name")
        {
            Description = Name().Description,
            DefaultValueFactory = static _ => Collection.DefaultName,
        };
        var command = new Command(kind.Word(), $"Exports one {kind.Noun()} as a .{extension} file")
        {
            address, file, name,
        };
        command.SetExamples($"export {kind.Word()} ann@example.test ann.{extension} --name {Example}");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            using var answer = await client.DownloadAsync(
                new UrlQuery($"{PathOf(arguments.GetRequiredValue(address), arguments.GetRequiredValue(name))}/export"),
                cancellationToken);
            var path = arguments.GetRequiredValue(file);
            await SaveAsync(answer.Content, path, cancellationToken);
            terminal.Line($"The {kind.Noun()} was exported to {path}.");
        });
    }

    private Argument<string> OptionalName()
    {
        var name = Name();
        name.DefaultValueFactory = static _ => Collection.DefaultName;
        return name;
    }

    private static async Task SaveAsync(HttpContent content, string path, CancellationToken cancellationToken)
    {
        if (path.Length == 0 || Path.Exists(path))
        {
            throw new CommandException(ExitCode.Refused, $"\"{path}\" is in use. Name a new file.");
        }

        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        }

        try
        {
            await using var output = new FileStream(path, options);
            await content.CopyToAsync(output, cancellationToken);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or HttpRequestException)
        {
            throw new CommandException(
                ExitCode.System,
                $"The export to {path} is incomplete: {failure.Message} Remove what was written, and repeat it.");
        }
    }
}
