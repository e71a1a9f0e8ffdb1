using System.CommandLine;
using System.Runtime.CompilerServices;

namespace MailCluster.Admin.Commands;

/// <summary>Attaches examples to commands, for --help and the man page. A test requires one per command.</summary>
internal static class CommandExamples
{
    private static readonly ConditionalWeakTable<Command, string[]> Lines = [];

    /// <param name="lines">Command lines without the program's name.</param>
    public static void SetExamples(this Command command, params string[] lines) => Lines.AddOrUpdate(command, lines);

    /// <summary>For a group, returns the first example of each subcommand.</summary>
    public static IReadOnlyList<string> Of(Command command) => Lines.TryGetValue(command, out var own)
        ? [.. own.Select(line => $"mailcluster {line}")]
        : [.. command.Subcommands.Where(one => !one.Hidden).SelectMany(one => Of(one).Take(1))];

    /// <summary>Returns the words that select the command, such as "domain key add".</summary>
    public static string PathOf(Command command)
    {
        var names = new List<string>();
        for (var at = command; at is not null and not RootCommand; at = at.Parents.OfType<Command>().FirstOrDefault())
        {
            names.Insert(0, at.Name);
        }

        return string.Join(' ', names);
    }
}
