using System.ComponentModel;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Diagnosis.ProtocolLogging;

/// <summary>The routes of <see cref="ProtocolLogOperations"/>.</summary>
internal static class ProtocolLogEndpoints
{
    private const string After = "The value of \"next\" in the previous response. Default: the start of the log";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Trace");
        api.MapPost("/protocol-logs",
                (NewProtocolLog wanted, Caller caller, ProtocolLogOperations logs, CancellationToken cancel) =>
                    logs.StartAsync(caller, wanted, cancel).CreatedAsync(static log => ["protocol-logs", log.Id]))
            .Describe("startProtocolLog", "Records the SMTP, POP3 and IMAP sessions of a user or client", 404, 409)
            .WithDescription("The log holds no passwords, tokens or message contents.");
        api.MapGet("/protocol-logs",
                (Caller caller, ProtocolLogOperations logs, CancellationToken cancel) =>
                    logs.ListAsync(caller, cancel).OkAsync())
            .Describe("listProtocolLogs", "Lists the protocol logs that are running or have ended in the last hour");
        api.MapGet("/protocol-logs/{id}",
                (string id, [Description(After)] string? after, Caller caller, ProtocolLogOperations logs,
                    CancellationToken cancel) => logs.ReadAsync(caller, id, after, cancel).OkAsync())
            .Describe("readProtocolLog", "Returns the lines of a protocol log from all nodes", 404);
        api.MapDelete("/protocol-logs/{id}",
                (string id, Caller caller, ProtocolLogOperations logs, CancellationToken cancel) =>
                    logs.StopAsync(caller, id, cancel).OkAsync())
            .Describe("stopProtocolLog", "Stops a protocol log", 404)
            .WithDescription("Its lines can be read for another hour.");
    }
}
