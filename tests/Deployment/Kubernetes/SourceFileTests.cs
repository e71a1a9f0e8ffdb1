using System.Xml.Linq;
using MailCluster.Deployment.Documents;
using Xunit;

namespace MailCluster.Deployment.Kubernetes;

/// <summary>Checks the files of the manifests and the chart without any Kubernetes tool.</summary>
public sealed class SourceFileTests
{
    [Fact]
    public void Every_file_of_a_kustomization_is_named_in_it_and_holds_one_object()
    {
        foreach (var directory in Directory.GetDirectories(Repository.PathOf("k8s"), "*", SearchOption.AllDirectories))
        {
            var file = Path.Combine(directory, "kustomization.yaml");
            if (!File.Exists(file))
            {
                continue;
            }

            var text = File.ReadAllText(file);
            foreach (var path in Directory.GetFiles(directory).Where(path => path != file))
            {
                Assert.Contains($" {Path.GetFileName(path)}\n", text, StringComparison.Ordinal);
                if (path.EndsWith(".yaml", StringComparison.Ordinal))
                {
                    Assert.Single(YamlText.Documents(File.ReadAllText(path)));
                }
            }
        }
    }

    [Fact]
    public void The_chart_has_the_version_of_the_program()
    {
        var version = XDocument.Parse(Repository.Read("Directory.Build.props")).Descendants("Version").Single().Value;
        var file = YamlText.Document(Repository.Read($"{Helm.Chart.Folder}/Chart.yaml"));

        Assert.Equal((version, version), (file["version"].Text(), file["appVersion"].Text()));
    }
}
