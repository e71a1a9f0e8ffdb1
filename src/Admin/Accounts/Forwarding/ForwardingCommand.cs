using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Forwarding;

/// <summary>The "user forward" command.</summary>
internal static class ForwardingCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("user", Forward);

    private static Command Forward(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var targets = new Argument<string[]>("to")
        {
            Description = "The addresses to forward to", Arity = ArgumentArity.ZeroOrMore,
        };
        var keep = new Option<bool>("--keep") { Description = "Keeps a copy in the user's mailbox" };
        var replace = new Option<bool>("--replace")
        {
            Description = "Replaces the current targets. Required if the mail is already forwarded elsewhere",
        };
        var off = new Option<bool>("--off") { Description = "Stops forwarding" };
        var json = new Option<bool>("--json") { Description = "Prints the current setting as a JSON object" };
        var command = new Command("forward", "Sets or shows where a user's mail is forwarded")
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
                result.AddError("Use only one of: targets, --off, --json. --keep and --replace need targets.");
            }
        });
        command.SetExamples(
            "user forward ann@example.test ann@other.example --keep",
            "user forward ann@example.test --off");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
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
    }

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
            terminal.Error.WriteLine($"Warning: {warning}. Mail to this target will not be delivered.");
        }
    }
}
