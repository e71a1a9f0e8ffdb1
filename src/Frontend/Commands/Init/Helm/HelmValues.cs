using System.Text.Json.Nodes;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Commands.Init.Helm;

/// <summary>Writes the chart's values for a new cluster, with comments for the operator who edits them.</summary>
internal static class HelmValues
{
    public static string Write(HelmRequest request) => $$"""
        # Written by "mailcluster init". The chart's values.yaml describes every value.
        image:
          repository: "{{request.Image}}"
        masterKey:
          secretName: {{request.MasterKeySecret}}
        links:
          secretName: {{request.LinksSecret}}
        # Without a secret or ACME, each node creates a self-signed certificate, which mail clients warn about.
        tls:
          secretName: "{{(request.Certificate is null ? "" : HelmSecrets.TlsName)}}"
        # Each node is named POD.hostDomain.
        hostDomain: "{{request.Answers.Host}}"
        rspamd:
          enabled: {{(request.Answers.UsesRspamd ? "true" : "false")}}
        # CPU needs metrics-server, and the utilization needs prometheus-adapter. Without the adapter, set
        # utilizationPercent to 0, or no node is ever removed.
        # PostgreSQL must allow the connections of autoscaling.maxReplicas nodes (see postgresql.md).
        autoscaling:
          cpuPercent: 70
          utilizationPercent: 70
          connectionsPerNode: 0
        # These rules let the nodes reach PostgreSQL. Narrow them to its pods or addresses if you can.
        networkPolicy:
          postgresql: []
          extraEgress:
        {{string.Join('\n', DatabaseRules(request.Database))}}
        # SenderChecks verifies SPF, DKIM, ARC and DMARC. It needs a load balancer that keeps the client's address.
        # The limits are those of Postfix. Node.DrainTimeout also limits how long an upload may take.
        listeners:
          gateway:
            { SenderChecks: {{RecommendedSettings.GatewayChecks}}, {{InitialLimits.ListenerMembers}} }
          submission: { {{InitialLimits.ListenerMembers}} }
          submissions: { {{InitialLimits.ListenerMembers}} }
        # The PTR record of each address from which the pods send must match Outbound.HostName (see outbound.md).
        configuration:
        {{string.Join('\n', Lines(Configuration(request)))}}

        """;

    private static IEnumerable<string> DatabaseRules(ClusterDatabase database) => database.Servers
        .Select(static server => $$"""
                - to: {{new JsonArray(ClusterDatabase.PeersOf(server)).ToJsonString()}}
                  ports: [{ port: {{server.Port}} }]
            """)
        .Distinct();

    private static JsonObject Configuration(HelmRequest request)
    {
        var answers = request.Answers;
        var sections = RecommendedSettings.ToSections();
        sections["Node"] = new JsonObject { ["DrainTimeout"] = InitialLimits.DrainTimeout };
        sections["Imap"] = new JsonObject { ["MaxMessageSize"] = InitialLimits.AppendBytes };
        sections["Outbound"] = new JsonObject
        {
            ["Enabled"] = true,
            ["HostName"] = answers.Host,
            ["Exchangers"] = new JsonArray(answers.Host),
        };
        sections["Discovery"] = new JsonObject { ["HostName"] = request.ClientHost };
        if (answers.AcmeUrl is not null)
        {
            sections["Acme"] = new JsonObject { ["DirectoryUrl"] = answers.AcmeUrl, ["Email"] = answers.AcmeEmail };
        }

        return sections;
    }

    /// <summary>Writes a mapping in block style, indented once. Other values are JSON, which is valid YAML.</summary>
    private static IEnumerable<string> Lines(JsonObject mapping)
    {
        List<string> lines = [];
        foreach (var (key, value) in mapping)
        {
            if (value is JsonObject inner)
            {
                lines.Add($"{key}:");
                lines.AddRange(Lines(inner));
            }
            else if (value is not null)
            {
                lines.Add($"{key}: {value.ToJsonString()}");
            }
        }

        return lines.Select(static line => $"  {line}");
    }
}
