using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using Prometheus;

namespace MailCluster.Frontend.Observability;

internal sealed record HealthReport(
    [property: AllowedValues("live", "failed", "ready", "degraded", "not ready")] string Status,
    IReadOnlyList<string> Reasons);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(HealthReport))]
internal sealed partial class HealthJson : JsonSerializerContext;

/// <summary>
/// The metrics and health endpoints. They need no authentication; by default the port is open only on loopback.
/// </summary>
internal static class ObservabilityEndpoints
{
    public static void MapObservability(this IEndpointRouteBuilder routes)
    {
        // Always use text format 0.0.4, because OpenMetrics would change some names and values.
        routes.MapMetrics(settings =>
            {
                settings.Registry = routes.ServiceProvider.GetRequiredService<PrometheusExporter>().Registry;
                settings.EnableOpenMetrics = false;
            })
            .WithMetadata(new HttpMethodMetadata([HttpMethods.Get])).ExcludeFromDescription();

        routes.MapGet("/health/live", (NodeStatus status) => Liveness(status))
            .WithTags("Health").WithName("live").WithSummary("Checks whether the process is alive")
            .WithDescription(
                "Returns 200 as long as the process can respond, also during a drain, a partition or an outage of the "
                + "database. Returns 503 if the shard region has stopped unexpectedly. Restart the node in that case, "
                + "or if it does not respond.")
            .Produces<HealthReport>()
            .Produces<HealthReport>(StatusCodes.Status503ServiceUnavailable);

        routes.MapGet("/health/ready", (NodeStatus status) =>
            {
                var (isReady, report) = Readiness(status);
                return Results.Json(report, HealthJson.Default.HealthReport, statusCode: isReady ? 200 : 503);
            })
            .WithTags("Health").WithName("ready").WithSummary("Checks whether the node is ready for new connections")
            .WithDescription(
                "Returns 503 with the reasons while the node is starting or draining, is not a member of its cluster, "
                + "or cannot write to the store. "
                + "Returns 200 with the status \"degraded\" in three cases: disk space or memory is low "
                + "(new mail gets 452 4.3.1, but POP3 and IMAP are served); the node is overloaded (new connections "
                + "are rejected, but open ones continue); or no node of the cluster can reach the database. With the "
                + "status \"ready\", the reasons are warnings: database settings that can lose acknowledged mail, "
                + "certificates that expire soon, or mail that is waiting while Outbound.Enabled is false.")
            .Produces<HealthReport>()
            .Produces<HealthReport>(StatusCodes.Status503ServiceUnavailable);
    }

    private static IResult Liveness(NodeStatus status) => status.FatalFault is { } fault
        ? Results.Json(new HealthReport("failed", [fault]), HealthJson.Default.HealthReport, statusCode: 503)
        : Results.Json(new HealthReport("live", []), HealthJson.Default.HealthReport);

    private static (bool IsReady, HealthReport Report) Readiness(NodeStatus status) =>
        status.Reasons is { Count: > 0 } reasons ? (false, new("not ready", reasons))
        : status.Shortages is { Count: > 0 } shortages ? (true, new("degraded", [.. shortages, .. status.Warnings]))
        : (true, new("ready", [.. status.Warnings, .. status.Advice]));
}
