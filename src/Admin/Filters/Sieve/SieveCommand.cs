using System.CommandLine;
using System.Globalization;
using MailCluster.Actors.Sieve;
using MailCluster.Admin.Commands;
using MailCluster.Shared.Sieve;

namespace MailCluster.Admin.Filters.Sieve;

/// <summary>The "sieve" commands.</summary>
internal static class SieveCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "sieve", "Manages the Sieve filters of users, tenants and the host", Put, Get, List, Activate, Deactivate,
        Remove, Test);

    /// <param name="name">The name of a script, or null for the list.</param>
    /// <exception cref="CommandException">No script can have this name.</exception>
    public static string PathOf(SieveScope scope, string? name = null) =>
        (scope.User is { } user ? $"users/{AdminClient.Escape(user)}/sieve"
            : scope.Tenant is { } tenant ? $"tenants/{AdminClient.Escape(tenant)}/sieve" : "sieve")
        + (name is null ? "" : ScriptRules.CheckName(name) is { } bad
            ? throw new CommandException(ExitCode.Refused, bad.Message) : $"/{AdminClient.Escape(name)}");

    /// <exception cref="CommandException">The file cannot be read.</exception>
    public static byte[] ReadScript(string file) => Read(file, SieveLimits.ScriptBytes);

    /// <summary>Reads a script and compiles it here, so that an error names the file.</summary>
    /// <exception cref="CommandException">The file cannot be read, or has an error.</exception>
    private static byte[] ReadChecked(string file)
    {
        var content = ReadScript(file);
        return ScriptRules.CheckContent(SieveLevel.User, file, content) is { } refused
            ? throw new CommandException(ExitCode.Refused, $"{file}: {refused.Message}") : content;
    }

    private static Command Put(Terminal terminal, AdminTarget target)
    {
        var file = new Argument<string>("file") { Description = "The file with the script, or - for standard input" };
        var name = new Option<string?>("--name")
        {
            Description = "The name of the script. Default: the file's name without its extension",
        };
        var activate = new Option<bool>("--activate") { Description = "Also makes it the active script" };
        var command = new Command("put", "Checks and stores a script; replaces one of the same name");
        command.SetExamples(
            "sieve put ann@example.test filters.sieve --activate", "sieve put --tenant Acme company.sieve --activate");
        return SieveCall.Bind(command, target, [file], [name, activate], async (call, cancel) =>
        {
            var path = call.Words[0];
            var script = NewSieveScript.Of(ReadChecked(path)) with { Activate = call.Arguments.GetValue(activate) };
            var named = call.Arguments.GetValue(name) ?? (path == "-" ? "main" : NameOf(path));
            await call.Client.SendAsync(
                HttpMethod.Put, PathOf(call.Scope, named), script, SieveJson.Default.NewSieveScript, cancel);
            var stored = await ListAsync(call, cancel);
            terminal.Line($"The script {named} of {call.Scope} was stored" + (stored.Any(
                each => each.Active && each.Name == named) ? " and is active." : ". \"sieve activate\" turns it on."));
        });
    }

    private static Command Get(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("name")
        {
            Description = "The name of the script. Default: the active script", Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new Command("get", "Prints a script exactly as it was stored");
        command.SetExamples("sieve get ann@example.test", "sieve get --host main");
        return SieveCall.Bind(command, target, [name], [], async (call, cancel) =>
        {
            var named = call.Words.FirstOrDefault()
                ?? (await ListAsync(call, cancel)).FirstOrDefault(static script => script.Active)?.Name
                ?? throw new CommandException(ExitCode.Refused, $"No script of {call.Scope} is active. Name one.");
            var script = await call.Client.GetAsync(
                PathOf(call.Scope, named), SieveJson.Default.SieveTextView, cancel);

            // A script is its user's text, and must not control the administrator's terminal.
            terminal.Output.Write(!terminal.IsInteractive ? script.Content : string.Concat(script.Content.Select(
                static letter => char.IsControl(letter) && letter is not ('\r' or '\n' or '\t') ? '\uFFFD' : letter)));
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var json = new Option<bool>("--json") { Description = "Prints the list as a JSON array" };
        var command = new Command("list", "Lists the scripts");
        command.SetExamples("sieve list ann@example.test");
        return SieveCall.Bind(command, target, [], [json], async (call, cancel) =>
        {
            var scripts = await ListAsync(call, cancel);
            if (call.Arguments.GetValue(json))
            {
                terminal.JsonList(scripts, SieveJson.Default.SieveScriptView);
                return;
            }

            terminal.Table(
                ["Name", "State", "Bytes", "Changed"],
                [
                    .. scripts.Select(static script => new[]
                    {
                        script.Name, script.Active ? "active" : "off",
                        script.Size.ToString(CultureInfo.InvariantCulture), TimeText.Write(script.Modified),
                    }),
                ],
                "There are no scripts. Add one with \"sieve put\".");
        });
    }

    private static Command Activate(Terminal terminal, AdminTarget target)
    {
        var command = new Command("activate", "Makes a script the only active one");
        command.SetExamples("sieve activate ann@example.test filters");
        return SieveCall.Bind(command, target, [Name()], [], async (call, cancel) =>
        {
            await call.Client.PostAsync($"{PathOf(call.Scope, call.Words[0])}/activate", cancel);
            terminal.Line($"The script {call.Words[0]} of {call.Scope} is active.");
        });
    }

    private static Command Deactivate(Terminal terminal, AdminTarget target)
    {
        var command = new Command("deactivate", "Turns the active script off, and keeps it");
        command.SetExamples("sieve deactivate ann@example.test");
        return SieveCall.Bind(command, target, [], [], async (call, cancel) =>
        {
            await call.Client.PostAsync($"{PathOf(call.Scope)}/deactivate", cancel);
            terminal.Line($"No script of {call.Scope} is active.");
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var command = new Command("remove", "Deletes a script that is not active");
        command.SetExamples("sieve remove ann@example.test old");
        return SieveCall.Bind(command, target, [Name()], [], async (call, cancel) =>
        {
            await call.Client.DeleteAsync(PathOf(call.Scope, call.Words[0]), cancel);
            terminal.Line($"The script {call.Words[0]} of {call.Scope} was removed.");
        });
    }

    private static Command Test(Terminal terminal, AdminTarget target)
    {
        var message = new Argument<string>("message") { Description = "The .eml file, or - for standard input" };
        var name = new Option<string?>("--name") { Description = "Runs this stored script. Default: the active ones" };
        var file = new Option<string?>("--file") { Description = "Runs the script in this file without storing it" };
        var from = new Option<string?>("--from")
        {
            Description = "The envelope sender. Default: Return-Path or From of the message",
        };
        var to = new Option<string?>("--to")
        {
            Description = "The envelope recipient. Default: the user, or To of the message",
        };
        var json = new Option<bool>("--json") { Description = "Prints the result as a JSON object" };
        var command = new Command("test", "Shows what scripts would do with a message; delivers and sends nothing");
        command.SetExamples(
            "sieve test ann@example.test message.eml", "sieve test ann@example.test message.eml --file new.sieve");
        return SieveCall.Bind(command, target, [message], [name, file, from, to, json], async (call, cancel) =>
        {
            var (arguments, path) = (call.Arguments, call.Arguments.GetValue(file));
            var request = new SieveTestRequest(
                Read(call.Words[0], SieveTester.MessageBytesMax), path ?? arguments.GetValue(name),
                path is null ? null : NewSieveScript.TextOf(ReadChecked(path)), arguments.GetValue(from),
                arguments.GetValue(to));
            var result = await call.Client.PostAsync(
                $"{PathOf(call.Scope)}/test", request, SieveJson.Default.SieveTestRequest,
                SieveJson.Default.SieveTestView, cancel);
            if (arguments.GetValue(json))
            {
                terminal.Json(result, SieveJson.Default.SieveTestView);
            }
            else
            {
                terminal.Error.Write(result.Scripts.Count == 0 ? $"No script is active.{Environment.NewLine}" : "");
                terminal.Table(
                    ["Action", "Target", "Note"],
                    [.. result.Actions.Select(static action => new[] { action.Action, action.Target, action.Note })],
                    "");
            }

            if (result.Error is { } error)
            {
                throw new CommandException(ExitCode.Refused, error);
            }
        });
    }

    private static Argument<string> Name() => new("name") { Description = "The name of the script" };

    private static string NameOf(string path) =>
        Path.GetFileNameWithoutExtension(path).TrimStart('.') is { Length: > 0 } name ? name : "main";

    private static async Task<IReadOnlyList<SieveScriptView>> ListAsync(
        SieveCall call, CancellationToken cancellationToken) =>
        (await call.Client.GetAsync(
            PathOf(call.Scope), SieveJson.Default.PageSieveScriptView, cancellationToken)).Items;

    /// <summary>Reads at most one byte more than the limit, so that the check of the size still fails.</summary>
    private static byte[] Read(string file, int bytesMax)
    {
        try
        {
            using var stream = file == "-" ? Console.OpenStandardInput() : File.OpenRead(file);
            var content = new byte[bytesMax + 1];
            return content[..stream.ReadAtLeast(content, content.Length, throwOnEndOfStream: false)];
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandException(ExitCode.NoInput, $"{file} cannot be read: {fault.Message}");
        }
    }
}
