using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Terms.Containment;

/// <summary>The command "user contain".</summary>
internal static class ContainmentCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("user", Contain);

    private static Command Contain(Terminal terminal, AdminTarget target)
    {
        var (address, json) = (CommandArguments.User(), JsonOption.ForObject(terminal));
        var show = new Option<bool>("--show") { Description = "Only shows the forwarding, filters and queued mail" };
        var remove = new Option<bool>("--remove-queued") { Description = "Only removes the user's outbound mail" };
        var undo = new Option<bool>("--undo") { Description = "Releases the account. Its passwords stay revoked" };
        var command = new Command("contain", "Stops a stolen account's sending and sessions, and revokes its passwords")
        {
            address, show, remove, undo, json,
        };
        command.Validators.Add(result =>
        {
            if (new[] { show, remove, undo }.Count(option => result.GetValue(option)) > 1)
            {
                result.AddError("Use only one of: --show, --remove-queued, --undo.");
            }
        });
        command.SetExamples("user contain ann@example.test", "user contain ann@example.test --undo");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var user = arguments.GetRequiredValue(address);
            var path = $"users/{AdminClient.Escape(user)}";
            await (arguments.GetValue(show) ? Task.CompletedTask
                : arguments.GetValue(remove) ? client.DeleteAsync($"{path}/queued", cancel)
                : arguments.GetValue(undo) ? client.DeleteAsync($"{path}/containment", cancel)
                : client.PutAsync($"{path}/containment", cancel));
            var view = await client.GetAsync($"{path}/containment", ContainmentJson.Default.ContainmentView, cancel);
            json.PrintOr(arguments, view, ContainmentJson.Default.ContainmentView, () => Print(terminal, user, view));
        });
    }

    private static void Print(Terminal terminal, string user, ContainmentView view)
    {
        terminal.Line(view.Contained
            ? $"{user} is contained: it receives mail, but cannot log in, send, or forward to outside addresses."
            : $"{user} is not contained.");
        Section("Forwarding", view.Forwarding, $"user forward {user} --off");
        Section(
            "Filters", [.. view.Filters.Select(static one => one.Active ? $"{one.Name} (active)" : one.Name)],
            $"sieve deactivate {user}");
        Section("Out-of-office reply", view.HasReply ? ["set"] : [], $"user reply {user} --off");
        Section("Second factor", view.HasSecondFactor ? ["set up"] : [], $"second-factor reset {user}");
        Section("Shares", view.Shares > 0 ? [$"See \"mailcluster share list {user}\"."] : [], "share remove");
        Section(
            view.HasMoreQueued ? "Oldest queued mail" : "Queued mail",
            [.. view.Queued.Select(static one => $"from <{one.Sender}> to <{one.Recipient}>")],
            $"user contain {user} --remove-queued");
        Section(
            view.Contained ? "Set up in other mailboxes, and stopped" : "Set up in other mailboxes",
            [.. (view.Elsewhere ?? []).Select(static one => one.ToString())],
            "sieve remove\", \"share remove\" or \"user reply");
        Section(
            "Other filters that send mail away from the user's shared mailboxes",
            [.. (view.TeamFilters ?? []).Select(static one => one.ToString())], "sieve deactivate");
        if (view.Contained)
        {
            terminal.Line($"Set a new password, and then run \"mailcluster user contain {user} --undo\".");
        }

        void Section(string title, IReadOnlyList<string> items, string command)
        {
            terminal.Line(items.Count == 0 ? $"{title}: none" : $"{title} (remove with \"mailcluster {command}\"):");
            foreach (var item in items)
            {
                terminal.Line($"  {item}");
            }
        }
    }
}
