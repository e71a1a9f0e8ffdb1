using System.CommandLine;

namespace MailCluster.Admin.Commands;

/// <summary>Creates a command that calls the admin API of the target node.</summary>
internal delegate Command AdminCommandFactory(Terminal terminal, AdminTarget target);

/// <summary>Collects the commands of all admin features.</summary>
internal sealed class AdminCommands
{
    private readonly Terminal _terminal;
    private readonly AdminTarget _target = new();
    private readonly List<Command> _commands = [];

    public AdminCommands(Terminal terminal)
    {
        _terminal = terminal;
        foreach (var feature in AdminFeatures.All)
        {
            feature.AddCommands?.Invoke(this);
        }
    }

    public IReadOnlyList<Command> TopLevel => _commands;

    /// <summary>Adds a top-level command, with the options that select the node.</summary>
    public void Add(AdminCommandFactory create) => Add(create(_terminal, _target));

    public void AddGroup(string name, string description, params AdminCommandFactory[] subcommands)
    {
        Add(new Command(name, description));
        AddToGroup(name, subcommands);
    }

    /// <summary>Adds subcommands to a group that an earlier feature has added.</summary>
    public void AddToGroup(string name, params AdminCommandFactory[] subcommands)
    {
        var group = _commands.Find(command => command.Name == name)
            ?? throw new InvalidOperationException($"No earlier feature has added the command group \"{name}\".");
        foreach (var create in subcommands)
        {
            group.Add(create(_terminal, _target));
        }
    }

    private void Add(Command command)
    {
        _target.AddTo(command);
        _commands.Add(command);
    }
}
