using System.CommandLine;

namespace MailCluster.Frontend.Commands;

/// <summary>A question before something is gone; scripts are not asked.</summary>
internal sealed class Confirmation
{
    private readonly Option<bool> _yes = new("--yes", "-y")
    {
        Description = "Does not ask. Only a person at a terminal is asked at all.",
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
