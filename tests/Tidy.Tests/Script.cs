using System.Diagnostics;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Runs shell commands in a temporary directory. The variable ROOT names the checkout.</summary>
internal sealed class Script : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("mailcluster-script-");

    public string PathOf(string file) => Path.Combine(_folder.FullName, file);

    /// <summary>Returns the exit code, and standard output with standard error.</summary>
    public async Task<(int Code, string Output)> RunAsync(string commands)
    {
        ProcessStartInfo start = new("bash", ["-c", $"exec 2>&1\n{commands}"])
        {
            WorkingDirectory = _folder.FullName,
            RedirectStandardOutput = true,
            Environment =
            {
                ["ROOT"] = Repository.Root, ["MAILCLUSTER_CI"] = null, ["MAILCLUSTER_TIER"] = null, ["FILTER"] = null,
            },
        };
        using Process bash = Process.Start(start)!;
        string output = await bash.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        await bash.WaitForExitAsync(TestContext.Current.CancellationToken);
        return (bash.ExitCode, output);
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
