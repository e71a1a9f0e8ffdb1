using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Filters.JunkControl;

/// <summary>The routes of <see cref="JunkControlOperations"/>.</summary>
internal static class JunkControlEndpoints
{
    public const string Tag = "Junk control";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged(Tag);
        api.MapGet("/junk-control",
                (Caller caller, JunkControlOperations junk, CancellationToken cancel) =>
                    junk.ShowAsync(caller, cancel).OkAsync())
            .Describe("getJunkControl", "Tests the DNS lists, and shows the state of greylisting");
        api.MapGet("/junk-control/clients/{client}",
                (string client, Caller caller, JunkControlOperations junk) => junk.CheckAsync(caller, client).OkAsync())
            .Describe("checkClient", "Looks an IP address up in the DNS lists");
    }
}
