using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Outbound.Pools;

/// <summary>Leaves out the nodes that the response lists for each address.</summary>
internal static class PoolWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeHost)
    {
        Informational = ["usedBy", "assignments", "problem", "nodes"],
        Translate = Translate,
    };

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        var request = edit.ToRequest();
        var addresses = request["addresses"] as JsonArray ?? [];
        foreach (var address in addresses.OfType<JsonObject>())
        {
            address.Remove("nodes");
        }

        return RouteCall.Put(request);
    }
}
