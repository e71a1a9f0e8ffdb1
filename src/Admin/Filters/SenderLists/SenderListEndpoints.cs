using System.ComponentModel;
using MailCluster.Admin.Filters.JunkControl;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Filters.SenderLists;

/// <summary>The routes of <see cref="SenderListOperations"/>.</summary>
internal static class SenderListEndpoints
{
    private const string Contains = "Lists only the entries that contain this text";
    private const string Entry = "The entry to remove";

    private const string Rule =
        "An allow entry counts only when SPF or DKIM has passed for the sender's own domain. A block wins over an "
        + "allow in another list.";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged(JunkControlEndpoints.Tag);
        api.MapGet("/tenants/{name}/senders",
                (string name, [Description(Contains)] string? q, [AsParameters] PageRequest page, Caller caller,
                    SenderListOperations lists, CancellationToken cancel) =>
                    lists.ListAsync(caller, new(true, name), q, page, cancel).OkAsync())
            .Describe("listTenantSenders", "Lists a tenant's allowed and blocked senders", 404);
        api.MapPost("/tenants/{name}/senders",
                (string name, SendersRequest request, Caller caller, SenderListOperations lists,
                    CancellationToken cancel) =>
                    lists.AddAsync(caller, new(true, name), request, cancel).NoContentAsync())
            .Describe("addTenantSenders", "Allows or blocks senders for all users of a tenant", 404, 409)
            .WithDescription(Rule);
        api.MapDelete("/tenants/{name}/senders",
                (string name, [Description(Entry)] string sender, Caller caller, SenderListOperations lists,
                    CancellationToken cancel) =>
                    lists.RemoveAsync(caller, new(true, name), sender, cancel).NoContentAsync())
            .Describe("removeTenantSender", "Removes an entry from a tenant's sender list", 404);
        api.MapGet("/users/{address}/senders",
                (string address, [Description(Contains)] string? q, [AsParameters] PageRequest page, Caller caller,
                    SenderListOperations lists, CancellationToken cancel) =>
                    lists.ListAsync(caller, new(false, address), q, page, cancel).OkAsync())
            .Describe("listUserSenders", "Lists a user's allowed and blocked senders", 404);
        api.MapPost("/users/{address}/senders",
                (string address, SendersRequest request, Caller caller, SenderListOperations lists,
                    CancellationToken cancel) =>
                    lists.AddAsync(caller, new(false, address), request, cancel).NoContentAsync())
            .Describe("addUserSenders", "Allows or blocks senders for a user", 404, 409).WithDescription(Rule);
        api.MapDelete("/users/{address}/senders",
                (string address, [Description(Entry)] string sender, Caller caller, SenderListOperations lists,
                    CancellationToken cancel) =>
                    lists.RemoveAsync(caller, new(false, address), sender, cancel).NoContentAsync())
            .Describe("removeUserSender", "Removes an entry from a user's sender list", 404);
    }
}
