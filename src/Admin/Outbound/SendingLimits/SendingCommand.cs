using System.CommandLine;
using MailCluster.Actors.Sending;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Outbound.SendingLimits;

/// <summary>The "sending" commands.</summary>
internal static class SendingCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "sending", "Manages sending limits, pool assignments, ARC sealing and the hiding of client addresses", Show,
        Set, Destinations);

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForObject(terminal);
        var command = new Command("show", "Shows the settings in effect, and where each comes from") { json };
        var pathOf = AddSubject(command);
        command.SetExamples("sending show", "sending show --user ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = await client.GetAsync(pathOf(arguments), SendingJson.Default.SendingView, cancellationToken);
            json.PrintOr(arguments, view, SendingJson.Default.SendingView, () => Print(terminal, view));
        });
    }

    private static Command Set(Terminal terminal, AdminTarget target)
    {
        var command = new Command(
            "set", "Changes settings on all nodes, without a restart. The value \"inherit\" removes a setting");
        var pathOf = AddSubject(command);
        var options = SendingSetting.All.ToDictionary(
            static setting => setting,
            static setting => new Option<string?>(setting.Option())
            {
                Description = $"{setting.Label()}: {setting.Forms()}. For {setting.Owners()}", HelpName = "value",
            });
        foreach (var option in options.Values)
        {
            command.Add(option);
        }

        command.Validators.Add(result =>
        {
            if (options.Values.All(option => result.GetResult(option) is null))
            {
                result.AddError("Give at least one setting, such as --user-per-hour or --pool.");
            }
        });
        command.SetExamples(
            "sending set --user news@example.test --user-per-hour 5000 --user-per-day 20000",
            "sending set --tenant acme --pool acme --tenant-per-day 50000",
            "sending set --destination example.net --destination-per-minute 60",
            "sending set --forward-pool forwards --hide-client-address on");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = pathOf(arguments);
            await client.SendAsync(
                HttpMethod.Patch, path, SendingChange.From(setting => arguments.GetValue(options[setting])),
                SendingJson.Default.SendingChange, cancellationToken);
            Print(terminal, await client.GetAsync(path, SendingJson.Default.SendingView, cancellationToken));
        });
    }

    private static Command Destinations(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForArray(terminal);
        var command = new Command("destinations", "Lists the remote domains that have limits of their own") { json };
        command.SetExamples("sending destinations");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var rows = await client.ListAsync(
                "sending/destinations", SendingJson.Default.PageDestinationView, cancellationToken);
            json.PrintListOr(arguments, rows, SendingJson.Default.DestinationView, () => terminal.Table(
                ["Destination", "Messages per minute", "Connections"],
                [
                    .. rows.Select(static row => new[]
                    {
                        row.Destination, row.MessagesPerMinute ?? SendingText.Inherit,
                        row.Connections ?? SendingText.Inherit,
                    }),
                ],
                "No destination has limits of its own."));
        });
    }

    /// <summary>Adds the options that say whose settings are meant, and returns a function for their route.</summary>
    private static Func<ParseResult, string> AddSubject(Command command)
    {
        Option<string?>[] options =
        [
            new("--tenant") { Description = "A tenant. Without this or the next three options, the host is meant" },
            new("--domain") { Description = "A hosted domain" },
            new("--user") { Description = "A user's address" },
            new("--destination") { Description = "A remote domain, or *.domain for each of its subdomains" },
        ];
        Array.ForEach(options, command.Add);
        command.Validators.Add(result =>
        {
            if (options.Count(option => result.GetResult(option) is not null) > 1)
            {
                result.AddError("Use only one of --tenant, --domain, --user and --destination.");
            }
        });
        return arguments => Array.Find(options, option => arguments.GetValue(option) is not null) is not { } given
            ? "sending"
            : arguments.GetValue(given)!.Trim() is { Length: > 0 } name and not ("." or "..")
                ? $"sending/{given.Name[2..]}s/{AdminClient.Escape(name)}"
                : throw new CommandException(ExitCode.Usage, $"{given.Name} needs a name.");
    }

    private static void Print(Terminal terminal, SendingView view)
    {
        terminal.Table(
            ["Setting", "Value", "From"],
            [
                .. view.Settings.Select(static row =>
                    new[] { SendingText.SettingOf(row).Option()[2..], row.Value, SendingText.Origin(row) }),
            ],
            "");
        if (view.Sent is { } sent)
        {
            terminal.Line($"Recipients counted: {sent.ThisHour} in this hour, {sent.Last24Hours} in 24 hours.");
        }
    }
}
