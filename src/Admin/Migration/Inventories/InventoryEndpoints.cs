using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Migration.Inventories;

/// <summary>The routes of <see cref="InventoryOperations"/>.</summary>
internal static class InventoryEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Mailboxes");
        api.MapGet("/mailboxes/{address}/inventory",
                (string address, Caller caller, InventoryOperations inventories, CancellationToken cancel) =>
                    inventories.FindAsync(caller, address, cancel).OkAsync())
            .Describe("getInventory", "Lists folders, scripts and metadata, to verify a move", 404);
        api.MapGet("/mailboxes/{address}/inventory/messages",
                (string address, long? after, Caller caller, InventoryOperations inventories,
                    CancellationToken cancel) =>
                    inventories.ListMessagesAsync(caller, address, after ?? 0, cancel).OkAsync())
            .Describe("listInventoryMessages", "Lists all messages with their flags, to verify a move", 404);
        api.MapPost("/mailboxes/{address}/inventory/digests",
                (string address, DigestRequest request, Caller caller, InventoryOperations inventories,
                    CancellationToken cancel) => inventories.DigestAsync(caller, address, request, cancel).OkAsync())
            .Describe("digestMessages", "Computes digests of messages, to verify a move", 404);
    }
}
