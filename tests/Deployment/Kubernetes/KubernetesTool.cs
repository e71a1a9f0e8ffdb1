using System.Diagnostics;
using MailCluster.Deployment.Documents;
using Xunit;

namespace MailCluster.Deployment.Kubernetes;

/// <summary>Runs Helm, kubectl and the Kubernetes servers that tests/install-tools.sh installs.</summary>
internal static class KubernetesTool
{
    /// <summary>The kubeconfig for commands that need no cluster.</summary>
    public const string NoCluster = "/dev/null";

    /// <summary>
    /// Prepares a command with an empty environment, so that it can never find a developer's own cluster. Skips the
    /// test if the program is missing.
    /// </summary>
    public static ProcessStartInfo Prepare(string name, string kubeconfig, params string[] arguments)
    {
        var start = new ProcessStartInfo(Find(name), arguments);
        start.Environment.Clear();
        start.Environment["KUBECONFIG"] = kubeconfig;
        start.Environment["HOME"] = kubeconfig == NoCluster ? "/nonexistent" : Path.GetDirectoryName(kubeconfig);
        return start;
    }

    public static async Task<string> OutputAsync(this Task<ToolResult> running)
    {
        var result = await running;
        Assert.True(result.ExitCode == 0, result.Output);
        return result.Output;
    }

    private static string Find(string name)
    {
        var cache = Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } given ? given
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache");
        var found = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
            .Prepend(Path.Combine(cache, "mailcluster", "kubernetes", "bin"))
            .Select(directory => Path.Combine(directory, name)).FirstOrDefault(File.Exists);
        Assert.SkipWhen(found is null, $"{name} is not installed; run tests/install-tools.sh kubernetes");
        return found;
    }
}
