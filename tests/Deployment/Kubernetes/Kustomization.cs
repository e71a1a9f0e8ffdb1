using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using MailCluster.Deployment.Documents;

namespace MailCluster.Deployment.Kubernetes;

/// <summary>Runs <c>kubectl kustomize</c>, once for each directory.</summary>
internal static class Kustomization
{
    private static readonly ConcurrentDictionary<string, Task<string>> Built = [];

    public static async Task<IReadOnlyList<JsonObject>> BuildAsync(string directory) =>
        YamlText.Documents(await Built.GetOrAdd(directory, static path => Tool.RunAsync(
            KubernetesTool.Prepare("kubectl", KubernetesTool.NoCluster, "kustomize", path), null).OutputAsync()));
}
