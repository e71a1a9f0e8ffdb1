using System.CommandLine;
using MailCluster.Admin.Access.WaysIn;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Users;

/// <summary>Gets a new password from the command line, standard input or a prompt, or generates one.</summary>
internal sealed class PasswordSource
{
    private readonly Option<string?> _password = new("--password")
    {
        Description = "The password; other users of this machine can see it in the process list.",
    };

    private readonly Option<bool> _standardInput = new("--password-stdin")
    {
        Description = "Reads the password from the first line of standard input.",
    };

    private readonly Option<string?> _hash = new("--hash")
    {
        Description = "A password hash from another server, '{SCHEME}…' or '$6$…', in single quotes. "
            + "The first login replaces it with SCRAM credentials.",
    };

    public void AddWithoutHashTo(Command command)
    {
        command.Add(_password);
        command.Add(_standardInput);
    }

    public static Option<bool> EndOtherAccess() => new("--end-other-access") { Description = WayInView.EndDescription };

    public void AddTo(Command command)
    {
        AddWithoutHashTo(command);
        command.Add(_hash);
        command.Validators.Add(result =>
        {
            if (result.GetValue(_hash) is not null
                && (result.GetValue(_password) is not null || result.GetValue(_standardInput)))
            {
                result.AddError("Give a password or a --hash, not both.");
            }
        });
    }

    /// <summary>Refuses a password or a hash together with the other option.</summary>
    public void Exclude(Command command, Option<bool> other) => command.Validators.Add(result =>
    {
        if (result.GetValue(other)
            && ((result.GetValue(_hash) ?? result.GetValue(_password)) is not null || result.GetValue(_standardInput)))
        {
            result.AddError($"Give a password or {other.Name}, not both.");
        }
    });

    public string? HashOf(ParseResult arguments) => arguments.GetValue(_hash)?.Trim('\r', '\n');

    /// <summary>
    /// Without an option, prompts on a terminal. Generates a password if nothing is typed or there is no terminal.
    /// </summary>
    public (string Text, bool IsGenerated) Read(ParseResult arguments, Terminal terminal)
    {
        if (arguments.GetValue(_password) is { } given)
        {
            return (given, false);
        }

        if (arguments.GetValue(_standardInput))
        {
            return (FromStandardInput(terminal), false);
        }

        return terminal.Secret("Password (leave empty to generate one):") is { Length: > 0 } typed
            ? (typed, false)
            : (GeneratedPassword.Make(), true);
    }

    public static string FromStandardInput(Terminal terminal) => terminal.ReadLine() switch
    {
        null or "" => throw new CommandException(
            ExitCode.Usage, "Standard input has no password in its first line."),
        var line when Terminal.IsMisread(line) => throw new CommandException(
            ExitCode.Usage, "The first line of standard input is not text in this terminal's encoding; give it in UTF-8."),
        var line => line,
    };
}
