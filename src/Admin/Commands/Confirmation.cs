using System.CommandLine;

namespace MailCluster.Admin.Commands;

/// <summary>Asks for confirmation before a deletion. Scripts are not asked.</summary>
internal sealed class Confirmation
{
    private readonly Option<bool> _yes = new("--yes", "-y")
    {
        Description = "Skips the confirmation prompt, which appears only on a terminal",
    };

    public void AddTo(Command command) => command.Add(_yes);

    public bool IsAsked(ParseResult arguments, Terminal terminal) =>
        terminal.IsInteractive && !arguments.GetValue(_yes);

    /// <exception cref="CommandException">The answer was not yes.</exception>
    public void Require(ParseResult arguments, Terminal terminal, string question)
    {
        if (IsAsked(arguments, terminal) && !terminal.Confirm(question))
        {
            throw new CommandException(ExitCode.Refused, "Nothing was changed.");
        }
    }
}
