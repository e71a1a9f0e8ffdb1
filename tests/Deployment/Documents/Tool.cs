using System.Diagnostics;
using Xunit;

namespace MailCluster.Deployment.Documents;

internal sealed record ToolResult(int ExitCode, string Output);

/// <summary>Runs an external program, such as promtool, haproxy or bash, on the files under test.</summary>
internal static class Tool
{
    public static Task<ToolResult> RunAsync(string name, params string[] arguments) =>
        RunAsync(new ProcessStartInfo(name, arguments), null);

    /// <param name="input">The text for standard input, or null for none.</param>
    public static async Task<ToolResult> RunAsync(ProcessStartInfo start, string? input)
    {
        Assert.SkipUnless(
            Environment.IsPrivilegedProcess || Path.IsPathRooted(start.FileName) || IsInstalled(start.FileName),
                $"{start.FileName} is not installed, and only root can install it");
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        start.WorkingDirectory = Repository.Root;
        using var process = Process.Start(start)!;
        await process.StandardInput.WriteAsync(input);
        process.StandardInput.Close();
        var output = process.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        var errors = process.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        await process.WaitForExitAsync(TestContext.Current.CancellationToken);
        return new(process.ExitCode, await output + await errors);
    }

    private static bool IsInstalled(string name) =>
        new[] { "/usr/bin", "/usr/sbin", "/bin", "/usr/local/bin" }.Any(place =>
            File.Exists(Path.Combine(place, name)));
}
