using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.AutoReplies;

/// <summary>The "user reply" command.</summary>
internal static class ReplyCommand
{
    private const string DateForms = "2026-12-24 or 2026-12-24T09:30 (UTC or --time-zone)";

    public static void AddTo(AdminCommands commands) => commands.AddToGroup("user", Reply);

    private static Command Reply(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var text = new Option<string?>("--text") { Description = "The text of the reply" };
        var subject = new Option<string?>("--subject")
        {
            Description = "The subject of the reply. Default: \"Automatic reply\" followed by the original subject",
        };
        var from = Date("--from", "When replies start (default: now)");
        var until = Date("--until", "When replies stop; a date means the start of that day (default: never)");
        var off = new Option<bool>("--off") { Description = "Turns the reply off and keeps its text" };
        var on = new Option<bool>("--on") { Description = "Turns the reply on again" };
        var delete = new Option<bool>("--delete") { Description = "Deletes the reply with its text" };
        var zone = new Option<string?>("--time-zone") { Description = "The zone of the dates, such as Europe/Berlin" };
        var json = new Option<bool>("--json") { Description = "Prints the current setting as a JSON object" };
        var command = new Command("reply", "Sets or shows a user's out-of-office reply")
        {
            address, text, subject, from, until, zone, off, on, delete, json,
        };
        command.Validators.Add(result =>
        {
            var needsText = new[] { subject, from, until, zone }.Any(option => result.GetResult(option) is not null);
            var hasText = result.GetResult(text) is not null;
            if (new[] { off, on, delete, json }.Count(result.GetValue) > (hasText ? 0 : 1) || (needsText && !hasText))
            {
                result.AddError("Use only one of --text, --off, --on, --delete and --json. "
                    + "--subject, --from, --until and --time-zone need --text.");
            }
        });
        command.SetExamples(
            "user reply ann@example.test --text 'I am back on 7 January.' --from 2026-12-24 --until 2027-01-07",
            "user reply ann@example.test --off");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var user = arguments.GetRequiredValue(address);
            var path = $"users/{AdminClient.Escape(user)}/reply";
            if (arguments.GetValue(delete))
            {
                await client.DeleteAsync(path, cancellationToken);
                terminal.Line($"The automatic reply of {user} was deleted.");
            }
            else if (arguments.GetValue(off) || arguments.GetValue(on))
            {
                var state = new ReplyState(arguments.GetValue(on));
                await client.SendAsync(HttpMethod.Patch, path, state, ReplyJson.Default.ReplyState, cancellationToken);
                terminal.Line($"The automatic reply of {user} was turned {(state.Enabled ? "on" : "off")}.");
            }
            else if (arguments.GetValue(text) is { } wanted)
            {
                var reply = new ReplyView(wanted, arguments.GetValue(subject))
                {
                    From = TimeOf(arguments.GetValue(from), arguments.GetValue(zone)),
                    Until = TimeOf(arguments.GetValue(until), arguments.GetValue(zone)),
                    TimeZone = arguments.GetValue(zone),
                };
                await client.SendAsync(HttpMethod.Put, path, reply, ReplyJson.Default.ReplyView, cancellationToken);
                terminal.Line($"The automatic reply of {user} was set.");
            }
            else
            {
                var reply = await client.GetAsync(path, ReplyJson.Default.ReplyView, cancellationToken);
                Show(terminal, user, reply, arguments.GetValue(json));
            }
        });
    }

    private static void Show(Terminal terminal, string user, ReplyView reply, bool isJson)
    {
        if (isJson)
        {
            terminal.Json(reply, ReplyJson.Default.ReplyView);
            return;
        }

        if (reply.ScriptState is { } state)
        {
            var script = reply.ScriptName is { } name ? $"The script {name}" : "A script of the tenant or the host";
            terminal.Line(state switch
            {
                ScriptReply.Scheduled => $"{script} has a scheduled reply.",
                ScriptReply.ForSomeMessages => $"{script} answers some messages.",
                _ => $"{script} sends an automatic reply.",
            });
        }

        if (reply.Text.Length == 0)
        {
            terminal.Line($"{user} has no {(reply.ScriptState is null ? "" : "other ")}automatic reply.");
            if (reply.SavedText is { } saved)
            {
                terminal.Line($"This text is kept for --on:{Environment.NewLine}{saved}");
            }

            return;
        }

        string Write(DateTimeOffset time) => reply.TimeZone is { } zone && LocalDays.Find(zone) is { } days
            ? string.Create(CultureInfo.InvariantCulture, $"{days.ToLocal(time):yyyy-MM-dd HH:mm:ss} {zone}")
            : TimeText.Write(time);

        terminal.Table(["", ""], [
            ["Subject", reply.Subject ?? "Automatic reply: …"],
            ["From", reply.From is { } from ? Write(from) : "at once"],
            ["Until", reply.Until is { } until ? Write(until) : "ended by --off"],
        ], "");
        terminal.Line(reply.Text);
    }

    private static Option<string?> Date(string name, string description)
    {
        var option = new Option<string?>(name) { Description = $"{description}: {DateForms}" };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && !TimeText.TryParseDate(token.Value, out _))
            {
                result.AddError($"{name} takes {DateForms}, not \"{token.Value}\".");
            }
        });
        return option;
    }

    /// <summary>A time with its own offset ignores the zone. The node refuses an unknown zone.</summary>
    private static DateTimeOffset? TimeOf(string? text, string? zone) =>
        text is null || !TimeText.TryParseDate(text, out var time) ? null
        : zone is not null && LocalDays.Find(zone) is { } days
            && DateTime.TryParse(text, CultureInfo.InvariantCulture, out var local)
            && local.Kind == DateTimeKind.Unspecified ? days.ToInstant(local)
        : time;
}
