using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Migration.Moves;

/// <summary>The routes of <see cref="MoveOperations"/>.</summary>
internal static class MoveEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/users/{address}/move",
                (string address, Caller caller, MoveOperations moves, CancellationToken cancel) =>
                    moves.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getMove", "Shows the state of a user's move, with the size of each folder", 404);
        api.MapPost("/moves",
                (MoveRequest request, Caller caller, MoveOperations moves, CancellationToken cancel) =>
                    moves.SetAsync(caller, request, cancel).OkAsync())
            .Describe("setMoveState", "Starts, holds, finishes or cancels the move of users", 404, 409);
    }
}
