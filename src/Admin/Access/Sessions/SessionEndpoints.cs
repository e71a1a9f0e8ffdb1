using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.Sessions;

/// <summary>The routes of <see cref="SessionOperations"/>.</summary>
internal static class SessionEndpoints
{
    private const string Ended =
        "The response lists the sessions that were ended. Clients can log in again, unless the password is changed.";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/users/{address}/sessions",
                (string address, Caller caller, SessionOperations sessions, CancellationToken cancel) =>
                    sessions.ListAsync(caller, address, cancel).OkAsync())
            .Describe("listSessions", "Lists a user's mail sessions on all nodes", 404);
        api.MapGet("/users/{address}/sessions/{id}",
                (string address, string id, Caller caller, SessionOperations sessions, CancellationToken cancel) =>
                    sessions.FindAsync(caller, address, id, cancel).OkAsync())
            .Describe("getSession", "Shows one session of a user", 404)
            .WithDescription("The list is empty if the session has ended, or if its node is in silentNodes.");
        api.MapDelete("/users/{address}/sessions",
                (string address, Caller caller, SessionOperations sessions, CancellationToken cancel) =>
                    sessions.EndAsync(caller, address, null, cancel).OkAsync())
            .Describe("endSessions", "Ends a user's sessions on all nodes", 404).WithDescription(Ended);
        api.MapDelete("/users/{address}/sessions/{id}",
                (string address, string id, Caller caller, SessionOperations sessions, CancellationToken cancel) =>
                    sessions.EndAsync(caller, address, id, cancel).OkAsync())
            .Describe("endSession", "Ends one session of a user", 404).WithDescription(Ended);
    }
}
