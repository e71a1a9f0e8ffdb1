using System.ComponentModel;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Diagnosis.MessageTrace;

/// <summary>The routes of <see cref="TraceOperations"/> and <see cref="TracedMessageOperations"/>.</summary>
internal static class TraceEndpoints
{
    private const string Day = "A date such as 2026-12-18 (UTC). Default: the last 24 hours";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Trace");
        api.MapGet("/trace",
                ([AsParameters] TraceRequest request, [AsParameters] PageRequest page, Caller caller,
                    TraceOperations trace, CancellationToken cancel) =>
                    trace.ListAsync(caller, request, page, cancel).OkAsync())
            .Describe("listTrace", "Lists what happened to messages and logins, newest first", 404)
            .WithDescription(
                "Covers all nodes, but the last few seconds of other nodes may be missing. A long search returns "
                + "early, so a page can be short or empty and still have a next page.");
        api.MapGet("/trace/messages",
                ([AsParameters] TraceRequest request, [AsParameters] PageRequest page, Caller caller,
                    TracedMessageOperations messages, CancellationToken cancel) =>
                    messages.ListAsync(caller, request, page, cancel).OkAsync())
            .Describe("listTracedMessages", "Lists messages with the outcome for each recipient, newest first", 404)
            .WithDescription("Takes neither event nor reason. With until, the outcomes are those of that time.")
            .AddOpenApiOperationTransformer((operation, _, _) =>
            {
                operation.Parameters =
                [
                    .. operation.Parameters!.Where(static parameter =>
                        parameter.Name is not (nameof(TraceRequest.Event) or nameof(TraceRequest.Reason))),
                ];
                return Task.CompletedTask;
            });
        api.MapGet("/tenants/{name}/trace",
                (string name, Caller caller, TracedMessageOperations messages, CancellationToken cancel) =>
                    messages.GetSettingsAsync(caller, name, cancel).OkAsync())
            .Describe("getTraceSettings", "Shows whether the trace records a tenant's subjects", 404);
        api.MapPut("/tenants/{name}/trace",
                (string name, TraceSettings settings, Caller caller, TracedMessageOperations messages,
                    CancellationToken cancel) => messages.SetSettingsAsync(caller, name, settings, cancel).OkAsync())
            .Describe("setTraceSettings", "Turns the recording of a tenant's subjects on or off", 404);
        api.MapGet("/reports/daily",
                ([Description(Day)] DateOnly? day, Caller caller, TraceOperations trace, CancellationToken cancel) =>
                    trace.ReportAsync(caller, day, cancel).OkAsync())
            .Describe("getDailyReport", "Summarizes one day, with the most frequent refusals, senders and users");
    }
}
