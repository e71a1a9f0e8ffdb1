using System.CommandLine;
using MailCluster.Frontend.Admin;

namespace MailCluster.Frontend.Commands;

/// <summary>"user forward".</summary>
internal static class ForwardingCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("user", Forward);

    private static Command Forward(Terminal terminal, AdminTarget target)
    {
        var address = Address();
        var targets = new Argument<string[]>("to")
        {
            Description = "Who gets the user's mail", Arity = ArgumentArity.ZeroOrMore,
        };
        var keep = new Option<bool>("--keep") { Description = "The user's own mailbox gets it too" };
        var replace = new Option<bool>("--replace")
        {
            Description = "In the place of where it goes now; without it another target is refused",
        };
        var off = new Option<bool>("--off") { Description = "Ends it" };
        var json = new Option<bool>("--json") { Description = "One JSON object of what is set" };
        var command = new Command("forward", "Forwards the mail of a user; without a target: shows where it goes")
        {
            address, targets, keep, replace, off, json,
        };
        command.Validators.Add(result =>
        {
            var hasTargets = result.GetValue(targets) is { Length: > 0 };
            var actions = new[] { hasTargets, result.GetValue(off), result.GetValue(json) };
            if (actions.Count(static isAsked => isAsked) > 1
                || (!hasTargets && (result.GetValue(keep) || result.GetValue(replace))))
            {
                result.AddError("Give targets with or without --keep and --replace, or --off, or --json.");
            }
        });
        command.SetExamples(
            "user forward ann@example.test ann@other.example --keep",
            "user forward ann@example.test --off");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var user = arguments.GetRequiredValue(address);
            var path = $"users/{AdminClient.Escape(user)}/forwarding";
            if (arguments.GetValue(off))
            {
                await client.DeleteAsync(path, cancellationToken);
                terminal.Line($"Mail for {user} is not forwarded any more.");
                return;
            }

            var forwarding = arguments.GetValue(targets) is { Length: > 0 } wanted
                ? await client.PutAsync(
                    path, new NewForwarding(wanted, arguments.GetValue(keep), arguments.GetValue(replace)),
                    ForwardingJson.Default.NewForwarding, ForwardingJson.Default.ForwardingView, cancellationToken)
                : await client.GetAsync(path, ForwardingJson.Default.ForwardingView, cancellationToken);
            Show(terminal, user, forwarding, arguments.GetValue(json));
        });
        return command;
    }

    private static Argument<string> Address() => new("address") { Description = "name@domain" };

    private static void Show(Terminal terminal, string user, ForwardingView forwarding, bool isJson)
    {
        if (isJson)
        {
            terminal.Json(forwarding, ForwardingJson.Default.ForwardingView);
            return;
        }

        terminal.Line(forwarding.Targets.Count == 0 ? $"Mail for {user} is not forwarded."
            : $"Mail for {user} goes to {string.Join(", ", forwarding.Targets)}"
                + (forwarding.KeepsCopy ? " and into the user's own mailbox." : " only."));
        foreach (var warning in forwarding.Warnings ?? [])
        {
            terminal.Error.WriteLine($"Warning: {warning}. Mail for it does not arrive.");
        }
    }
}
