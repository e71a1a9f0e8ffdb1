using MailCluster.Admin.Commands;
using MailCluster.Frontend.Commands;

namespace MailCluster.Frontend.Tests.Cli;

/// <summary>Runs the command line inside the test process.</summary>
internal sealed record CommandRun(int Code, string Output, string Error)
{
    /// <param name="input">What the user types at the terminal, or null if there is no terminal.</param>
    public static async Task<CommandRun> AsPersonAsync(string? input, params string[] arguments)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        using var reader = new StringReader(input ?? "");
        var code = await CommandLine.RunAsync(
            arguments, new Terminal(reader, output, error, isInteractive: input is not null));
        return new CommandRun(code, output.ToString(), error.ToString());
    }

    /// <summary>A command that shows the results of background work first waits until that work is done.</summary>
    public static async Task<CommandRun> ToAsync(RunningNode node, params string[] arguments)
    {
        if (arguments is ["trace" or "usage", ..] or ["app-password", "list", ..])
        {
            // The command must itself flush the delayed writes that it shows.
            await node.WaitUntilIdleAsync(flushesWrites: false);
        }

        return await AsPersonAsync(null, To(node, arguments));
    }

    public static string[] To(RunningNode node, params string[] arguments) =>
        [.. arguments, "--url", node.Url.ToString(), "--token-file", node.TokenFile];
}
