using System.CommandLine;
using System.Globalization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Frontend.Commands;

/// <summary>Why a message waits, and holding, letting go and dropping it.</summary>
internal static class QueueChangeCommands
{
    public static Command Why(Terminal terminal, AdminTarget target)
    {
        var id = Id();
        var command = new Command("why", "Says why one of them is still here") { id };
        command.SetExamples("queue why 42");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var reason = await client.GetAsync(
                $"queue/{AdminClient.Escape(arguments.GetRequiredValue(id))}/why", QueueJson.Default.QueueReasonView,
                cancellationToken);
            terminal.Line(reason.Why);
        });
        return command;
    }

    public static Command Hold(Terminal terminal, AdminTarget target)
    {
        var id = Id();
        var command = new Command("hold", "Keeps one that is for another host from being sent") { id };
        command.SetExamples("queue hold 42");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var done = await client.PostAsync(
                $"queue/{AdminClient.Escape(arguments.GetRequiredValue(id))}/hold", QueueJson.Default.QueueChangeView,
                cancellationToken);
            terminal.Line(Count(done, "held"));
        });
        return command;
    }

    public static Command Release(Terminal terminal, AdminTarget target)
    {
        var which = new HeldOptions();
        var command = new Command("release", "Lets go what is held");
        which.AddTo(command);
        command.SetExamples("queue release 42", "queue release --user ann@example.test");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var done = await client.PostAsync(
                which.Path(arguments, "release"), QueueJson.Default.QueueChangeView, cancellationToken);
            terminal.Line(Count(done, "released"));
        });
        return command;
    }

    public static Command Remove(Terminal terminal, AdminTarget target)
    {
        var which = new HeldOptions();
        var isReturned = new Option<bool>("--return")
        {
            Description = "Tells the sender that nobody tries any more; without it he hears nothing",
        };
        var confirmation = new Confirmation();
        var command = new Command("remove", "Drops one of them, or what is held") { isReturned };
        which.AddTo(command);
        confirmation.AddTo(command);
        command.SetExamples("queue remove 42 --return", "queue remove --user ann@example.test");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            confirmation.Require(arguments, terminal, "Nobody will get these messages. Remove them?");
            using var client = target.Connect(arguments);
            var done = await client.PostAsync(
                which.Path(arguments, "remove", arguments.GetValue(isReturned) ? "return=true" : null),
                QueueJson.Default.QueueChangeView, cancellationToken);
            terminal.Line(Count(done, "removed"));
        });
        return command;
    }

    private static Argument<string> Id() => new("id") { Description = "As the list shows it" };

    private static string Count(QueueChangeView done, string what) => done.Changed == 1
        ? $"1 queued message was {what}."
        : string.Create(CultureInfo.InvariantCulture, $"{done.Changed} queued messages were {what}.");

    /// <summary>One by its id, or those of a user or of everybody that are held.</summary>
    private sealed class HeldOptions
    {
        private readonly Argument<string?> _id = QueueCommand.OptionalId();
        private readonly Option<string?> _user = new("--user") { Description = "All that are held of this sender" };
        private readonly Option<bool> _all = new("--all") { Description = "All that are held" };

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
