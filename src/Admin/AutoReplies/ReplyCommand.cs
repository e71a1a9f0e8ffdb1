using System.CommandLine;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.AutoReplies;

/// <summary>The "user reply" command.</summary>
internal static class ReplyCommand
{
    private const string DateForms = "2026-12-24 or 2026-12-24T09:30 (UTC)";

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
        var off = new Option<bool>("--off") { Description = "Turns the reply off" };
        var json = new Option<bool>("--json") { Description = "Prints the current setting as a JSON object" };
        var command = new Command("reply", "Sets or shows a user's out-of-office reply")
        {
            address, text, subject, from, until, off, json,
        };
        command.Validators.Add(result =>
        {
            var isTextNeeded = result.GetResult(subject) is not null || result.GetResult(from) is not null
                || result.GetResult(until) is not null;
            var actions = new[] { result.GetResult(text) is not null, result.GetValue(off), result.GetValue(json) };
            if (actions.Count(static isAsked => isAsked) > 1 || (isTextNeeded && !actions[0]))
            {
                result.AddError("Use only one of --text, --off and --json. --subject, --from and --until need --text.");
            }
        });
        command.SetExamples(
            "user reply ann@example.test --text 'I am back on 7 January.' --from 2026-12-24 --until 2027-01-07",
            "user reply ann@example.test --off");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var user = arguments.GetRequiredValue(address);
            var path = $"users/{AdminClient.Escape(user)}/reply";
            if (arguments.GetValue(off))
            {
                await client.DeleteAsync(path, cancellationToken);
                terminal.Line($"The automatic reply of {user} was turned off.");
            }
            else if (arguments.GetValue(text) is { } wanted)
            {
                var reply = new ReplyView(
                    wanted, arguments.GetValue(subject), Value(arguments, from), Value(arguments, until));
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

        if (reply.Text.Length == 0)
        {
            terminal.Line($"{user} has no automatic reply.");
            return;
        }

        terminal.Table(["", ""], [
            ["Subject", reply.Subject ?? "Automatic reply: …"],
            ["From", reply.From is { } from ? TimeText.Write(from) : "at once"],
            ["Until", reply.Until is { } until ? TimeText.Write(until) : "ended by --off"],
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

    private static DateTimeOffset? Value(ParseResult arguments, Option<string?> option) =>
        arguments.GetValue(option) is { } text && TimeText.TryParseDate(text, out var time) ? time : null;
}
