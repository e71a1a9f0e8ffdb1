using System.ComponentModel;
using System.Text.Json.Serialization;
using Prometheus;

namespace MailCluster.Frontend.Observability;

internal sealed record HealthReport(
    [property: Description("\"live\", \"ready\", \"degraded\" or \"not ready\".")] string Status,
    IReadOnlyList<string> Reasons);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(HealthReport))]
internal sealed partial class HealthJson : JsonSerializerContext;

/// <summary>
/// What a scraper and an orchestrator ask; open to whoever reaches the port, which is loopback unless configured.
/// </summary>
internal static class ObservabilityEndpoints
{
    public static void MapObservability(this IEndpointRouteBuilder routes)
    {
        // Format 0.0.4 for every scraper: OpenMetrics would write some names and values in another way.
        routes.MapMetrics(settings =>
            {
                settings.Registry = routes.ServiceProvider.GetRequiredService<PrometheusExporter>().Registry;
                settings.EnableOpenMetrics = false;
            })
            .WithMetadata(new HttpMethodMetadata([HttpMethods.Get])).ExcludeFromDescription();

        routes.MapGet("/health/live", () => Results.Json(new HealthReport("live", []), HealthJson.Default.HealthReport))
            .WithTags("Health").WithName("live").WithSummary("Whether the process answers")
            .WithDescription("200 as long as the process can answer; restart it when it does not.")
            .Produces<HealthReport>();

        routes.MapGet("/health/ready", (NodeStatus status) =>
            {
                var (isReady, report) = Readiness(status);
                return Results.Json(report, HealthJson.Default.HealthReport, statusCode: isReady ? 200 : 503);
            })
            .WithTags("Health").WithName("ready").WithSummary("Whether new connections should come to this node")
            .WithDescription(
                "503 with the reasons while the node starts or drains and while the store takes no writes. 200 with status "
                    + "\"degraded\" and the reason while disk or memory is short (new mail gets 452 4.3.1, POP3 is served), while "
                    + "more comes than the node can do (new connections are turned away, open ones go on), and while the "
                    + "database answers no node of the cluster. 200 with reasons says which settings of the database may "
                    + "lose acknowledged mail, which certificate expires soon, and whether mail is waiting while "
                    + "Outbound.Enabled is false.")
            .Produces<HealthReport>()
            .Produces<HealthReport>(StatusCodes.Status503ServiceUnavailable);
    }

    private static (bool IsReady, HealthReport Report) Readiness(NodeStatus status) =>
        status.Reasons is { Count: > 0 } reasons ? (false, new("not ready", reasons))
        : status.Shortages is { Count: > 0 } shortages ? (true, new("degraded", [.. shortages, .. status.Warnings]))
        : (true, new("ready", [.. status.Warnings, .. status.Advice]));
}
