using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>An edited recovery address gets one confirmation link.</summary>
internal static class RecoveryWriteBack
{
    public static WriteBackRule RuleFor(Permission permission) => new(permission)
    {
        Informational = ["pending", "available", "problem"],
        Translate = Translate,
    };

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        if (edit.Wanted["address"] is not { } address)
        {
            return edit.KeepDespite("address");
        }

        var hasLink = JsonNode.DeepEquals(address, edit.Current["pending"]);
        return hasLink ? RouteCall.Get : RouteCall.Put(edit.ToRequest());
    }
}
