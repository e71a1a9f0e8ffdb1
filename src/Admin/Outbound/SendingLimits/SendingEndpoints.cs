using MailCluster.Actors.Sending;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Outbound.SendingLimits;

/// <summary>The routes of <see cref="SendingOperations"/>.</summary>
internal static class SendingEndpoints
{
    private const string Rules =
        "Fields that are left out keep their values, and \"inherit\" removes a value. A tenant can lower its limits, "
        + "but not raise them above the host's.";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Sending");
        api.MapGet("/sending",
                (Caller caller, SendingOperations sending, CancellationToken cancel) =>
                    sending.FindAsync(caller, SendingLevel.Host, "", cancel).OkAsync())
            .Describe("getHostSending", "Shows the host's sending settings, which all tenants inherit");
        api.MapPatch("/sending",
                (SendingChange change, Caller caller, SendingOperations sending, CancellationToken cancel) =>
                    sending.ChangeAsync(caller, SendingLevel.Host, "", change, cancel).OkAsync())
            .Describe("changeHostSending", "Changes the host's sending settings")
            .WithDescription(Rules);
        api.MapGet("/sending/destinations",
                ([AsParameters] PageRequest page, Caller caller, SendingOperations sending, CancellationToken cancel) =>
                    sending.ListDestinationsAsync(caller, page, cancel).OkAsync())
            .Describe("listSendingDestinations", "Lists the remote domains that have limits of their own");
        foreach (var level in (SendingLevel[])
            [SendingLevel.Tenant, SendingLevel.Domain, SendingLevel.User, SendingLevel.Destination])
        {
            var path = $"/sending/{level.Name()}s/{{name}}";
            api.MapGet(path,
                    (string name, Caller caller, SendingOperations sending, CancellationToken cancel) =>
                        sending.FindAsync(caller, level, name, cancel).OkAsync())
                .Describe($"get{level}Sending", $"Shows the sending settings of a {level.Name()}", 404);
            api.MapPatch(path,
                    (string name, SendingChange change, Caller caller, SendingOperations sending,
                        CancellationToken cancel) => sending.ChangeAsync(caller, level, name, change, cancel).OkAsync())
                .Describe($"change{level}Sending", $"Changes the sending settings of a {level.Name()}", 404, 409)
                .WithDescription(Rules);
        }
    }
}
