using System.Net;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Npgsql;
using Xunit;

namespace MailCluster.Integration.Diagnosis;

/// <summary>Tests what an OpenTelemetry collector receives for work that involves two nodes.</summary>
[Collection(nameof(Serial))]
[Trait("Group", "cluster")]
[Trait("Tier", "drill")]
public sealed class TelemetryTests
{
    [Fact]
    public void A_message_and_a_command_are_each_one_trace_up_to_the_commit_at_another_node()
    {
        // Either node is equally likely to own a mailbox, so with this many users both will own some.
        const int Users = 32;
        Collector? collector = null;
        try
        {
            using NodeCluster cluster = NodeCluster.Start(2, Users, settings =>
            {
                collector ??= new Collector(AddressOf(settings));

                // One node gets the endpoint from its configuration, the other from the standard variables.
                if (settings.Root["Node"]!["Name"]!.GetValue<string>() == NodeCluster.NameOf(1))
                {
                    settings.Root["Telemetry"] = new JsonObject
                    {
                        ["OtlpEndpoint"] = collector.Url, ["OtlpProtocol"] = "HttpProtobuf", ["TracesPerThousand"] = 1000,
                    };
                }
                else
                {
                    settings.Environment["OTEL_EXPORTER_OTLP_ENDPOINT"] = collector.Url;
                    settings.Environment["OTEL_EXPORTER_OTLP_PROTOCOL"] = "http/protobuf";
                }

                ImapNode.Configure(settings);
                settings.Environment["OTEL_BSP_SCHEDULE_DELAY"] = "100";
                settings.Environment["OTEL_METRIC_EXPORT_INTERVAL"] = "500";
            });
            for (int user = 1; user <= Users; user++)
            {
                cluster[1].Deliver(user, "Subject: traced\r\n\r\nbody\r\n");
            }

            // The other node owns some of the mailboxes, and continues the first node's traces.
            Until.True(() => collector!.Spans.Any(span => IsWhole(collector, span)), "a trace goes over both nodes");
            Until.True(
                () => collector!.HasMetric(NodeCluster.NameOf(1), "mailcluster.smtp.messages")
                    && collector.HasMetric(NodeCluster.NameOf(2), "mailcluster.cluster.shards.owned"),
                "both nodes send their metrics");
            Until.True(
                () => collector!.Spans.Count(span => span is { Name: "message", Parent: "" }) == Users,
                "each message is the first span of a trace");
            Assert.Equal(
                Users,
                collector!.Spans.Where(span => span.Name == "message").DistinctBy(span => span.Trace).Count());

            int remote = Enumerable.Range(1, Users).First(user => cluster.HomeOf(user) == 2);
            using ImapDialogue imap = new(cluster[1].Endpoint("imaps"), remote);
            imap.Ask("CREATE Traced");
            Until.True(() => collector!.Spans.Any(span => IsOfCreate(collector, span)), "a command has spans on both");
        }
        finally
        {
            collector?.Dispose();
        }
    }

    /// <summary>Follows a trace from its last span back to its first, and returns whether it is complete.</summary>
    private static bool IsWhole(Collector collector, ReceivedSpan commit)
    {
        ReceivedSpan? forward = collector.Spans.FirstOrDefault(span => span.Id == commit.Parent);
        return commit.Name == "commit" && commit.Node == NodeCluster.NameOf(2)
            && forward?.Name == "forward" && forward.Node == NodeCluster.NameOf(1) && forward.Trace == commit.Trace
            && collector.Spans.Any(span => span.Id == forward.Parent && span.Name == "message");
    }

    private static bool IsOfCreate(Collector collector, ReceivedSpan request)
    {
        ReceivedSpan? wait = collector.Spans.FirstOrDefault(span => span.Id == request.Parent);
        return request.Name == "mailbox request" && request.Node == NodeCluster.NameOf(2)
            && wait?.Name == "owner" && wait.Node == NodeCluster.NameOf(1)
            && collector.Spans.Any(span => span.Id == wait.Parent && span.Name == "imap CREATE");
    }

    /// <summary>Returns the address at which nodes reach this process, which is the database's address.</summary>
    private static IPAddress AddressOf(NodeSettings settings) => IPAddress.Parse(
        new NpgsqlConnectionStringBuilder(settings.Root["Store"]!["ConnectionString"]!.GetValue<string>()).Host!);
}
