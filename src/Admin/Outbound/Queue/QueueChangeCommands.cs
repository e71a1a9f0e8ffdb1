using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Outbound.Queue;

/// <summary>The "queue why", "queue hold", "queue release" and "queue remove" commands.</summary>
internal static class QueueChangeCommands
{
    public static Command Why(Terminal terminal, AdminTarget target)
    {
        var id = Id();
        var command = new Command("why", "Explains why a message is still queued") { id };
        command.SetExamples("queue why 42");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var reason = await client.GetAsync(
                $"queue/{AdminClient.Escape(arguments.GetRequiredValue(id))}/why", QueueJson.Default.QueueReasonView,
                cancellationToken);
            terminal.Line(reason.Why);
        });
    }

    public static Command Hold(Terminal terminal, AdminTarget target)
    {
        var id = Id();
        var command = new Command("hold", "Holds an outbound message until it is released") { id };
        command.SetExamples("queue hold 42");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var done = await client.PostAsync(
                $"queue/{AdminClient.Escape(arguments.GetRequiredValue(id))}/hold", QueueJson.Default.QueueChangeView,
                cancellationToken);
            terminal.Line(Count(done, "held"));
        });
    }

    public static Command Release(Terminal terminal, AdminTarget target)
    {
        var which = new HeldOptions();
        var command = new Command("release", "Releases held messages for delivery");
        which.AddTo(command);
        command.SetExamples("queue release 42", "queue release --user ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var done = await client.PostAsync(
                which.Path(arguments, "release"), QueueJson.Default.QueueChangeView, cancellationToken);
            terminal.Line(Count(done, "released"));
        });
    }

    public static Command Remove(Terminal terminal, AdminTarget target)
    {
        var which = new HeldOptions();
        var isReturned = new Option<bool>("--return")
        {
            Description = "Sends a bounce to the sender. By default the sender is not notified",
        };
        var confirmation = new Confirmation();
        var command = new Command("remove", "Deletes a queued message, or held messages") { isReturned };
        which.AddTo(command);
        confirmation.AddTo(command);
        command.SetExamples("queue remove 42 --return", "queue remove --user ann@example.test");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            confirmation.Require(arguments, terminal, "These messages will never be delivered. Remove them?");
            using var client = target.Connect(arguments);
            var done = await client.PostAsync(
                which.Path(arguments, "remove", arguments.GetValue(isReturned) ? "return=true" : null),
                QueueJson.Default.QueueChangeView, cancellationToken);
            terminal.Line(Count(done, "removed"));
        });
        return command;
    }

    private static Argument<string> Id() => new("id") { Description = "The queue id, from 'queue list'" };

    private static string Count(QueueChangeView done, string what) => done.Changed == 1
        ? $"1 queued message was {what}."
        : string.Create(CultureInfo.InvariantCulture, $"{done.Changed} queued messages were {what}.");

    /// <summary>Selects one message by its id, the held messages of one user, or all held messages.</summary>
    private sealed class HeldOptions
    {
        private readonly Argument<string?> _id = QueueCommand.OptionalId();
        private readonly Option<string?> _user = new("--user") { Description = "Selects this user's held messages" };
        private readonly Option<bool> _all = new("--all") { Description = "Selects all held messages" };

        public void AddTo(Command command)
        {
            command.Add(_id);
            command.Add(_user);
            command.Add(_all);
            command.Validators.Add(result =>
            {
                var named = (result.GetValue(_id) is null ? 0 : 1) + (result.GetValue(_user) is null ? 0 : 1)
                    + (result.GetValue(_all) ? 1 : 0);
                if (named != 1)
                {
                    result.AddError("Name one id, --user or --all.");
                }
            });
        }

        public string Path(ParseResult arguments, string change, string? query = null)
        {
            var path = arguments.GetValue(_id) is { } id
                ? $"queue/{AdminClient.Escape(id)}/{change}" : $"queue/{change}";
            var user = arguments.GetValue(_user) is { } name ? $"user={AdminClient.Escape(name)}" : null;
            var queries = string.Join('&', ((string?[])[user, query]).Where(static part => part is not null));
            return queries.Length > 0 ? $"{path}?{queries}" : path;
        }
    }
}
