using System.Diagnostics;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Commands;
using MailCluster.Integration.Migration;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>
/// Runs a mailcluster command against a node. Imports and the commands of the admin features run in this process,
/// because starting the program takes far more CPU time than they do. <see cref="OperatingTests"/> and
/// <see cref="ImapImportTests"/> test such commands with the real program.
/// </summary>
internal static class AdminCommand
{
    private static readonly HashSet<string> ApiCommands =
        [.. new AdminCommands(TerminalOf("", TextWriter.Null)).TopLevel.Select(command => command.Name), "import"];

    public static ToolResult Try(Node node, params string[] words) => TryWithInput(node, null, words);

    public static ToolResult TryWithInput(Node node, string? input, params string[] words)
    {
        if (!ApiCommands.Contains(words[0]))
        {
            return Tool.Try(Start(node, words), input);
        }

        using StringWriter output = new();
        Terminal terminal = TerminalOf(input ?? "", TextWriter.Synchronized(output));
        Task<int> run = Task.Run(() =>
            CommandLine.RunAsync([.. words, "--config", node.Configuration, "--url", node.Http.ToString()], terminal));
        Assert.True(run.Wait(Tool.Longest), $"mailcluster {string.Join(' ', words)} did not end:\n{output}");
        return new ToolResult(run.Result, output.ToString());
    }

    /// <summary>Describes a process that runs the command.</summary>
    public static ProcessStartInfo Start(Node node, params string[] words) =>
        new(Programs.MailCluster, [.. words, "--config", node.Configuration])
        {
            Environment = { [AdminTarget.UrlVariable] = node.Http.ToString() },
        };

    private static Terminal TerminalOf(string input, TextWriter output) =>
        new(new StringReader(input), output, output, isInteractive: false);
}
