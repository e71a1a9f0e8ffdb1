using System.CommandLine;
using System.Net;

namespace MailCluster.Admin.Commands;

/// <summary>The settings of the local node that admin commands use by default.</summary>
internal sealed record NodeSettings(IPEndPoint Endpoint, string TokenFile, int ScramIterations);

/// <summary>The root of a command line that contains admin commands. It gives them the node's settings.</summary>
/// <param name="loadSettings">Reads the given configuration file, or the defaults if the path is null.</param>
internal sealed class AdminRootCommand(string description, Func<string?, NodeSettings> loadSettings)
    : RootCommand(description)
{
    public NodeSettings LoadSettings(string? configurationFile) => loadSettings(configurationFile);

    public void Add(AdminCommands commands)
    {
        foreach (var command in commands.TopLevel)
        {
            Add(command);
        }
    }
}
