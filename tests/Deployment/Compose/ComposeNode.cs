using System.Text.Json.Nodes;
using MailCluster.Deployment.Documents;
using MailCluster.Frontend.Options;

namespace MailCluster.Deployment.Compose;

/// <summary>
/// The configuration of the first node in docker-compose.yml. The other nodes differ only in name and address.
/// </summary>
internal static class ComposeNode
{
    public static MailClusterOptions Options(bool withOptions = false) => ProgramOptions.Load(
        Repository.Read("deploy/compose/mailcluster.json"),
        EnvironmentOf(YamlText.Document(Repository.Read("docker-compose.yml"))["services"]!["node1"]!, withOptions));

    /// <summary>Like Compose, it leaves out a variable without a value, which only .env can set.</summary>
    /// <param name="withOptions">Whether the variables in "${VARIABLE:+value}" are set.</param>
    public static IEnumerable<KeyValuePair<string, string>> EnvironmentOf(JsonNode service, bool withOptions = false) =>
        service["environment"]!.AsObject().Where(pair => pair.Value is not null).Select(pair => KeyValuePair.Create(
            pair.Key,
            pair.Value.Text().Split(":+") is [['$', ..], var value] ? withOptions ? value[..^1] : ""
                : pair.Value.Text()));
}
